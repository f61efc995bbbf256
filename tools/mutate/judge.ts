/** Decides which tests to run against a mutant, and whether one of them has found it. */
import type { Trial, TrialResult } from './trial';

/** What each test file did without a mutant. */
export type Baselines = ReadonlyMap<string, TrialResult>;

/** `unreached` means that the mutation makes no difference in any test. */
export interface Verdict {
  readonly status: 'killed' | 'survived' | 'unreached';
  readonly detail: string;
  readonly cpuSeconds: number;
}

/** A trial, with the CPU time that it is expected to take. */
export interface Attempt extends Trial {
  readonly expectedSeconds: number;
}

/** A mutant hangs beyond these. The wall time is lenient, because it grows with the load. */
const HANG = { factor: 3, extraCpuSeconds: 3, extraSeconds: 15 } as const;

/** The tests in which a mutation of `source` makes a difference, the nearest and cheapest first. */
export function planAttempts(mutant: number, source: string, baselines: Baselines): Attempt[] {
  const attempts = [...baselines].flatMap(([file, baseline]): Attempt[] => {
    const names = new Set(baseline.hits.filter(([id]) => id === mutant).map(([, name]) => name));
    if (names.size === 0 || baseline.outcome !== 'passed') return [];
    const isWhole = names.has('');
    const skipped = Object.entries(baseline.testSeconds).filter(([name]) => !names.has(name));
    const savedSeconds = isWhole ? 0 : skipped.reduce((sum, [, seconds]) => sum + seconds, 0);
    const share = 1 - savedSeconds / baseline.seconds;
    const limit = {
      cpuSeconds: HANG.factor * baseline.cpuSeconds + HANG.extraCpuSeconds,
      seconds: HANG.factor * baseline.seconds + HANG.extraSeconds,
    };
    const tests = isWhole ? undefined : [...names];
    return [{ file, tests, mutant, limit, expectedSeconds: share * baseline.cpuSeconds }];
  });
  const rank = ({ file, expectedSeconds }: Attempt): number =>
    expectedSeconds * 4 ** distance(source, file);
  return attempts.toSorted((a, b) => rank(a) - rank(b));
}

/** Runs attempts until one fails, and starts none after `budgetSeconds` of CPU time. */
export async function judge(
  attempts: readonly Attempt[],
  budgetSeconds: number,
  run: (trial: Trial) => Promise<TrialResult>,
): Promise<Verdict> {
  if (attempts.length === 0) return { status: 'unreached', detail: '', cpuSeconds: 0 };
  let cpuSeconds = 0;
  let tried = 0;
  for (const attempt of attempts) {
    if (cpuSeconds >= budgetSeconds) break;
    const result = await run(attempt);
    cpuSeconds += result.cpuSeconds;
    if (result.outcome === 'passed') {
      tried += 1;
      continue;
    }
    // A test may fail only because the tests before it were left out.
    const reached = [...new Set(result.hits.map(([, name]) => name))];
    if (reached.length === 0) continue;
    if (attempt.tests !== undefined) {
      const control = await run({ ...attempt, tests: reached, mutant: undefined });
      cpuSeconds += control.cpuSeconds;
      if (control.outcome !== 'passed') continue;
    }
    const detail = `${attempt.file} ${result.outcome}: ${reached.at(-1) ?? ''}`;
    return { status: 'killed', detail, cpuSeconds };
  }
  const detail = `passed ${tried} of the ${attempts.length} test files that reach it`;
  return { status: 'survived', detail, cpuSeconds };
}

/** 0 for a file's own test, 1 for a test in its folder, and more for each folder above. */
function distance(source: string, test: string): number {
  const sourceParts = source.replace(/\.ts$/, '').split('/');
  const testParts = test.replace(/\.test\.ts$/, '').split('/');
  const shared = sourceParts.findIndex((part, index) => part !== testParts[index]);
  return shared === -1 ? 0 : Math.min(sourceParts.length - shared, 3);
}
