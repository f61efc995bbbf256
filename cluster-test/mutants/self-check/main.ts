/**
 * `npm run cluster-test:self-check`: verifies that the history checker detects what it should.
 * First each breach is planted into a legal history; then mutant builds each run under a minute of
 * real faults. Exits with 1 if anything goes undetected.
 *
 *   npm run cluster-test:self-check -- --planted         only the planted breaches
 *   npm run cluster-test:self-check -- --only=watch      mutants whose name contains "watch"
 */
import { Command } from 'commander';
import { SeededRandom } from '../../../base/ports/random';
import { judge } from '../../fault-injection/check/judge';
import { kill } from '../kill-all';
import { mutantsForCluster } from '../mutants';
import { PLANTED } from './planted';
import { soundHistory } from './sound-history';

const LONG = 1_000_000;
const SHORT = 20_000;

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

/** Returns the number of missed breaches and false positives. */
function checkPlanted(): number {
  const long = soundHistory(LONG, new SeededRandom('long'));
  const startMs = performance.now();
  let missed = judge(long).breaches.length;
  const seconds = ((performance.now() - startMs) / 1_000).toFixed(1);
  say(
    `${missed} false positives in a valid history of ${LONG} operations, checked in ${seconds} s`,
  );
  const sound = soundHistory(SHORT, new SeededRandom('short'));
  for (const { name, rule, plant } of PLANTED) {
    const isSeen = judge(plant(sound)).breaches.some((breach) => breach.rule === rule);
    if (!isSeen) missed += 1;
    say(`${isSeen ? 'seen  ' : 'MISSED'}  ${name} (${rule})`);
  }
  return missed;
}

async function main(): Promise<number> {
  const { planted, only = '' } = new Command('npm run cluster-test:self-check --')
    .description('Check that the history checker finds planted violations and known bugs.')
    .option('--planted', 'check only the planted violations')
    .option('--only <text>', 'only the builds whose bug has this in its name')
    .parse()
    .opts<{ planted?: true; only?: string }>();
  const missed = checkPlanted();
  if (planted === true) return missed;
  const mutants = mutantsForCluster().filter(({ name }) => name.includes(only));
  // One at a time, because the real processes need the whole machine.
  const { survived, unfit } = await kill(mutants, { jobs: 1 }, say);
  return missed + survived + unfit;
}

main().then(
  (missed) => {
    process.exitCode = missed === 0 ? 0 : 1;
  },
  (error: unknown) => {
    process.stderr.write(`${String(error instanceof Error ? error.stack : error)}\n`);
    process.exitCode = 1;
  },
);
