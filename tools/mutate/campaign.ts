/** Compiles mutations into one copy of the build, and runs the tests against each in turn. */
import { readFileSync } from 'node:fs';
import { dirname, relative } from 'node:path';
import type { Mutant } from '../../cluster-test/mutants/mutant';
import { Workshop } from '../../cluster-test/mutants/workshop';
import { Journal } from './journal';
import { judge, planAttempts, type Verdict } from './judge';
import { describe, instrument, type Mutation } from './mutations';
import { digest } from './selection';
import { runTrial, type Trial, type TrialResult } from './trial';

/** What to run. */
export interface Campaign {
  readonly mutations: readonly Mutation[];
  readonly tests: readonly string[];
  /** The CPU time after which a mutant gets no further test file. */
  readonly budgetSeconds: number;
}

const BASELINE_LIMIT = { seconds: 600, cpuSeconds: 300 } as const;
/** The build's record of the hash of every source. */
const SOURCE_HASHES = 'dist/.stamps/compile';

/** Judges each mutation, and passes a line about each to `say`. */
export async function runCampaign(
  campaign: Campaign,
  say: (line: string) => void,
  stop: AbortSignal,
): Promise<Verdict[]> {
  const name = digest(JSON.stringify(campaign) + readFileSync(SOURCE_HASHES, 'utf8'));
  const journal = new Journal(`.cache/mutate/${name}.jsonl`);
  const switches = allSwitches(campaign.mutations);
  const workshop = new Workshop(process.cwd(), [switches]);
  try {
    workshop.build();
    const place = workshop.break(switches);
    const run = (trial: Trial): Promise<TrialResult> =>
      journal.once(JSON.stringify(trial), () => runTrial(place, trial, stop));
    say(`Running ${campaign.tests.length} test files, to learn which mutants each reaches.`);
    const baselines = new Map<string, TrialResult>();
    for (const file of campaign.tests) {
      const baseline = await run({ file, limit: BASELINE_LIMIT });
      if (baseline.outcome !== 'passed') say(`UNFIT      ${file} fails without a mutant`);
      baselines.set(file, baseline);
    }
    const verdicts: Verdict[] = [];
    for (const [id, mutation] of campaign.mutations.entries()) {
      const attempts = planAttempts(id, mutation.file, baselines);
      const verdict = await judge(attempts, campaign.budgetSeconds, run);
      const { status, detail } = verdict;
      const label = status === 'killed' ? status : status.toUpperCase();
      say(`${label.padEnd(10)} ${describe(mutation)}  ${detail}`.trimEnd());
      verdicts.push(verdict);
    }
    return verdicts;
  } finally {
    workshop.close();
  }
}

function allSwitches(mutations: readonly Mutation[]): Mutant {
  const patches = [...new Set(mutations.map(({ file }) => file))].map((file) => {
    const text = readFileSync(file, 'utf8');
    const own = [...mutations.entries()].filter(([, mutation]) => mutation.file === file);
    const probePath = `./${relative(dirname(file), 'tools/mutate/probe')}`;
    return { file, old: text, new: instrument(text, new Map(own), probePath) };
  });
  return { name: 'generated', rule: '', patches, killers: [] };
}
