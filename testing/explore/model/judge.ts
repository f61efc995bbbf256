/** Compares a run with the clean runs. */
import type { Finding } from '../../../apiserver/workbench-surface';
import type { Baseline } from './baseline';
import { describeFields } from './describe-fields';
import { formatPath, isIgnored, pairObjects, type IgnoredFields, type Tolerance } from './fields';
import { withoutLapsed } from './lapsed-conditions';
import type { Recording, Symptom } from './recording';
import { alignStates, stateAfter, type Group, type Identity, type State } from './state';

/** What a run's state is compared with. */
export interface Expectation {
  readonly baseline: Baseline;
  /** The states of correct runs at the same step. */
  readonly states: readonly State[];
  /** An operator that could not see a state may skip the creates and deletes that it called for. */
  readonly maySkip: boolean;
}

/** How the objects, and the counts of creates and deletes, differ. Empty if they do not. */
export function judgeState(
  run: Pick<Recording, 'changes' | 'operatorWrites'>,
  { baseline, states, maySkip }: Expectation,
): readonly Symptom[] {
  const managed = keysCreatedOrDeleted([run, ...baseline.runs]);
  const aligned = alignStates([stateAfter(run.changes, baseline.names), ...states]);
  return aligned.flatMap(([first, ...expected]) => {
    const actual = first as Group;
    if (baseline.unstable.has(actual.identity.label)) return [];
    const symptoms = compareObjects(actual, expected, toleranceOf(actual.identity, baseline));
    const keys = [actual, ...expected].flatMap((group) => group.keys);
    if (symptoms.length > 0 || !keys.some((key) => managed.has(key))) return symptoms;
    return compareCounts(actual, expected, maySkip);
  });
}

/** The store keys of the objects that the operator itself, not a controller, created or deleted. */
function keysCreatedOrDeleted(
  runs: readonly Pick<Recording, 'changes' | 'operatorWrites'>[],
): ReadonlySet<string> {
  const changes = runs.flatMap(({ changes, operatorWrites }) =>
    changes.filter(({ revision, previous }) => {
      const verb = operatorWrites.get(revision)?.verb;
      return verb !== undefined && (previous === undefined || verb.startsWith('delete'));
    }),
  );
  return new Set(changes.map(({ key }) => key));
}

function toleranceOf({ label }: Identity, { variations, scenarioIgnores }: Baseline): Tolerance {
  const learned = variations.get(label);
  return (field) =>
    learned?.tolerates(field) === true || isIgnored(formatPath(field.path), scenarioIgnores);
}

function compareObjects(
  actual: Group,
  expected: readonly Group[],
  isTolerated: Tolerance,
): readonly Symptom[] {
  const { identity, objects } = actual;
  const wanted = expected.map((group) => group.objects.length);
  if (!wanted.includes(objects.length)) {
    const [count = 0] = wanted;
    const signature = objects.length > count ? 'extra' : 'missing';
    return [symptomOf('objects', identity, describeCount(objects.length, count), signature)];
  }
  const [closest = []] = expected
    .filter((group) => group.objects.length === objects.length)
    .map((group) => ({
      expected: withoutLapsed(group, actual),
      actual: withoutLapsed(actual, group),
    }))
    .map((sides) => pairObjects(identity.kind, sides, isTolerated))
    .map((pairs) => [...new Map(pairs.flatMap((pair) => [...describeFields(pair)]))])
    .sort((a, b) => a.length - b.length);
  return closest.map(([path, text]) => symptomOf('field', identity, text, path));
}

function describeCount(actual: number, expected: number): string {
  if (actual === 0) return 'is missing';
  if (expected === 0) return 'exists, but not in a clean run';
  return `exists ${times(actual)} instead of ${times(expected)}`;
}

function compareCounts(
  actual: Group,
  expected: readonly Group[],
  maySkip: boolean,
): readonly Symptom[] {
  return (['creates', 'deletes'] as const).flatMap((type) => {
    const counts = expected.map((group) => group[type]);
    const min = maySkip ? 0 : Math.min(...counts);
    const max = Math.max(...counts);
    if (actual[type] >= min && actual[type] <= max) return [];
    const isMore = actual[type] > max;
    const verb = type === 'creates' ? 'created' : 'deleted';
    const text = `was ${verb} ${times(actual[type])} instead of ${times(isMore ? max : min)}`;
    return [symptomOf(type, actual.identity, text, isMore ? 'more' : 'fewer')];
  });
}

function symptomOf(
  type: Symptom['type'],
  { label, ...object }: Identity,
  text: string,
  signature: string,
): Symptom {
  return {
    type,
    message: `${label} ${text}`,
    signature: `${type} ${object.kind} ${signature}`,
    object,
  };
}

function times(count: number): string {
  return ['0 times', 'once', 'twice'][count] ?? `${count} times`;
}

/** The server's findings as symptoms, without those of the `known` runs. */
export function judgeFindings(
  findings: readonly Finding[],
  known: readonly Pick<Recording, 'findings'>[],
): readonly Symptom[] {
  const signatureOf = ({ kind, resource, field }: Finding): string =>
    `${kind} ${resource} ${field}`;
  const seen = new Set(known.flatMap((run) => run.findings.map(signatureOf)));
  return findings
    .filter((finding) => !seen.has(signatureOf(finding)))
    .map((finding) => ({
      type: 'finding',
      message: finding.message,
      signature: signatureOf(finding),
      details: finding.evidence,
    }));
}

/** The server's findings that all of these runs have, as symptoms. */
export function commonFindings(runs: readonly Pick<Recording, 'findings'>[]): readonly Symptom[] {
  const [first = [], ...others] = runs.map((run) => judgeFindings(run.findings, []));
  return first.filter(({ signature }) =>
    others.every((run) => run.some((each) => each.signature === signature)),
  );
}

/** Whether a finding about an object of `kind` is ignored. A missing permission never is. */
export function isIgnoredFinding(finding: Finding, kind: string, ignore: IgnoredFields): boolean {
  if (finding.kind === 'rbac-denied') return false;
  // Findings write `[type=Ready]` and `["a.io/b"]` for `[Ready]` and `.a.io/b`.
  const field = finding.field.replace(/\[(?:name|type)=/g, '[').replace(/\["(.*?)"\]/g, '.$1');
  return isIgnored(`${kind}.${field}`, ignore);
}

/** A key for the cause of a failure: runs with the same symptoms are taken to share a cause. */
export function causeOf(symptoms: readonly Symptom[]): string {
  return [...new Set(symptoms.map(({ signature }) => signature))].sort().join('\n');
}
