/** `npm run storage`: runs seeds of the generated storage test. Exits with 1 if one fails. */
import { randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { Command } from 'commander';
import { integerFrom } from '../fault-injection/harness/number-flags';
import { Campaign } from './campaign';
import { drawPlan } from './plan/draw-plan';
import type { Plan } from './plan/plan';

interface Flags {
  readonly seed?: number;
  readonly seeds: number;
  readonly minutes?: number;
  readonly plan?: string;
  readonly shrinkSeconds: number;
  readonly keepGoing?: true;
}

const flags = new Command('npm run storage --')
  .description('Run the storage stack with tiny thresholds, and compare it with a model.')
  .option('--seed <n>', 'the first seed (default: a random one)', integerFrom(0))
  .option('--seeds <n>', 'how many seeds to run, or how often to run a plan', integerFrom(1), 1)
  .option('--minutes <n>', 'run as many as fit, and fail if a mark is not reached', integerFrom(1))
  .option('--plan <file>', 'run the saved plan of a failure')
  .option('--shrink-seconds <n>', 'how long to shrink a failure', integerFrom(0), 120)
  .option('--keep-going', 'go on after a failure')
  .parse()
  .opts<Flags>();

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

async function main(campaign: Campaign): Promise<boolean> {
  const { seed: first = randomInt(1e9), minutes, seeds, keepGoing = false } = flags;
  const saved = flags.plan && (JSON.parse(readFileSync(flags.plan, 'utf8')) as Plan);
  const isOver = (): boolean =>
    minutes === undefined ? campaign.runs >= seeds : performance.now() >= minutes * 60_000;
  let failures = 0;
  while (!isOver() && (keepGoing || failures === 0)) {
    const plan = saved || drawPlan(String(first + campaign.runs));
    const failure = await campaign.run(plan, flags.shrinkSeconds * 1_000);
    if (failure === undefined) continue;
    failures += 1;
    say(`${failure}\n`);
  }
  const { marks, runs, unreached } = campaign;
  for (const name of [...marks.keys()].sort())
    say(`${String(marks.get(name)).padStart(6)} ${name}`);
  for (const name of unreached) say(`${'never'.padStart(6)} ${name}`);
  say(`${failures} of ${runs} runs failed, ${saved ? 'of one plan' : `from seed ${first} on`}.`);
  return failures === 0 && (minutes === undefined || unreached.length === 0);
}

const campaign = new Campaign();
void main(campaign)
  .then((hasPassed) => (process.exitCode = hasPassed ? 0 : 1))
  .finally(() => campaign.close());
