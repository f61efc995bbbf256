/** Plays suites on both servers and collects the differences of each case. */
import { listAt } from '../../../apiserver/machinery/fields';
import { allowanceFor } from './allowed-differences';
import type { Suite } from './cases/case';
import { compare, compareCalls, compareEncodings, type Difference } from './compare';
import { normalise, type NormalResponse } from './normalise';
import { namespaceOf, play } from './play';
import type { RecordedReference } from './recorded-reference';
import type { Server } from './servers/server';

/** A difference in one step of a case. */
export interface Finding extends Difference {
  readonly step: number;
  /** The reason for which it is allowed, if it is. */
  readonly allowance: string | undefined;
}

/** The comparison of one case. */
export interface CaseResult {
  readonly name: string;
  /** Whether the real server rejected the last step. */
  readonly isRejected: boolean;
  readonly findings: readonly Finding[];
}

/** Suites run one at a time, because cluster-scoped objects affect each other. */
export async function runSuites(
  suites: readonly Suite[],
  keelson: Server,
  reference: RecordedReference,
): Promise<readonly CaseResult[]> {
  const results: CaseResult[] = [];
  for (const suite of suites.filter(({ cases }) => cases.length > 0)) {
    const [ours, theirs] = await Promise.all([play(keelson, suite), reference.play(suite)]);
    for (const [index, { name, steps }] of suite.cases.entries()) {
      const sent = JSON.stringify([suite.setup, steps]).replaceAll('$NS', namespaceOf(suite));
      const actual = pooled(suite, normalise(ours[index] ?? [], sent));
      const expected = pooled(suite, normalise(theirs[index] ?? [], sent));
      const findings = steps.flatMap(({ setup = false, ignoreCalls = false }, step) => {
        const our = actual[step];
        const their = expected[step];
        if (!our || !their) throw new Error(`${name}: no response to step ${step}`);
        const calls = ignoreCalls ? [] : compareCalls(our, their, suite.normaliseCalls);
        const encodings = suite.comparesEncoding === true ? compareEncodings(our, their) : [];
        return [...compare(our, their), ...calls, ...encodings]
          .filter(({ aspect }) => !setup || aspect === 'code')
          .map((each) => (suite.exactWording === true ? asExact(each) : each))
          .map((each) => ({
            ...each,
            step,
            allowance: allowanceFor(name, each),
          }));
      });
      results.push({ name, isRejected: (expected.at(-1)?.code ?? 0) >= 400, findings });
    }
  }
  return results;
}

function pooled(
  { poolCalls = false }: Suite,
  outcomes: readonly NormalResponse[],
): readonly NormalResponse[] {
  if (!poolCalls) return outcomes;
  const all = outcomes.flatMap(({ calls }) => listAt(calls));
  return outcomes.map((each) => ({ ...each, calls: each === outcomes.at(-1) ? all : [] }));
}

function asExact(difference: Difference): Difference {
  return difference.aspect === 'wording' ? { ...difference, aspect: 'body' } : difference;
}

/** Whether a finding fails the run. */
export function isUnexplained({ aspect, allowance }: Finding): boolean {
  return aspect !== 'wording' && allowance === undefined;
}
