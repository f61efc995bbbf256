/** Enumerates the disturbances to try. Each plan is one run with one disturbance. */
import { createHash } from 'node:crypto';
import type { Baseline } from './baseline';
import { editedFields, formatPath } from './fields';
import { describePoint, findPoints, type Point, type RecordedPoint } from './points';
import type { ObjectChange, Recording } from './recording';
import { describeStep, type Scenario } from './scenario';

/** The names of the disturbances, in the order in which they are tried. */
export const DISTURBANCES = [
  'kill',
  'timeout',
  'down',
  'recreate',
  'relist',
  'stale',
  'error',
  'conflict',
] as const;

/** A disturbance at one write of the operator. */
export interface PointDisturbance {
  readonly kind: 'kill' | 'timeout' | 'stale' | 'error' | 'conflict';
  readonly point: Point;
}

/** A disturbance that hides one or two writing steps from the operator. */
export type StepDisturbance = { readonly firstStep: number; readonly lastStep: number } & (
  { readonly kind: 'down' | 'recreate' } | { readonly kind: 'relist'; readonly resource: string }
);

/** What keelson does to the operator in one run. */
export type Disturbance = PointDisturbance | StepDisturbance;

/** One run to try. */
export interface Plan {
  /** Depends only on the disturbance, so it names the same plan in a later exploration. */
  readonly id: string;
  readonly disturbance: Disturbance;
  /** The step in which the disturbance is expected to start. */
  readonly step: number;
  /** Tried only if it is asked for by id. */
  readonly isRare: boolean;
  /** Steps whose effect is overwritten unseen: the operator may act as if they had never run. */
  readonly unseenSteps: readonly number[];
}

/** All plans, in the order of {@link DISTURBANCES}. */
export function makePlans(baseline: Baseline): readonly Plan[] {
  const plans = [...pointPlans(baseline), ...stepPlans(baseline)];
  const unique = [...new Map(plans.map((plan) => [plan.id, plan])).values()];
  return DISTURBANCES.flatMap((kind) => unique.filter((plan) => plan.disturbance.kind === kind));
}

function planOf(disturbance: Disturbance, step: number, rest: Partial<Plan> = {}): Plan {
  const hash = createHash('sha256').update(JSON.stringify(disturbance)).digest('hex');
  const id = `${disturbance.kind}-${hash.slice(0, 6)}`;
  return { id, disturbance, step, isRare: false, unseenSteps: [], ...rest };
}

function pointPlans(baseline: Baseline): readonly Plan[] {
  const watched = watchedResources(baseline.runs);
  const points = findPoints(baseline);
  const repeats = repeatsAtStart(points);
  return points.flatMap(({ point, step, isConditional, isUsual }) => {
    const kinds: PointDisturbance['kind'][] = ['kill', 'timeout', 'error'];
    if (isConditional) kinds.push('conflict');
    if (watched.has(point.resource)) kinds.push('stale');
    // A write during a wait is a reaction to the step before.
    const cause = baseline.writingSteps.findLast((each) => each <= step) ?? 0;
    return kinds.map((kind) =>
      planOf({ kind, point }, cause, { isRare: !isUsual || repeats.has(point) }),
    );
  });
}

/**
 * A start often makes the same edit to many objects, such as a CA to each CRD. The first and the
 * last stand for the others.
 */
function repeatsAtStart(points: readonly RecordedPoint[]): ReadonlySet<Point> {
  const byEdit = new Map<string, readonly Point[]>();
  for (const { point, step, isUsual } of points) {
    if (step > 0 || !isUsual || point.fields.length === 0) continue;
    const edit = JSON.stringify([point.verb, point.resource, point.subresource, point.fields]);
    byEdit.set(edit, [...(byEdit.get(edit) ?? []), point]);
  }
  return new Set([...byEdit.values()].flatMap((same) => same.slice(1, -1)));
}

function watchedResources(runs: readonly Recording[]): ReadonlySet<string> {
  return new Set(runs.flatMap(({ watched }) => [...watched.values()].flatMap((set) => [...set])));
}

function stepPlans({ runs, writingSteps }: Baseline): readonly Plan[] {
  const run = runs[0] as Recording;
  const watched = watchedResources(runs);
  const plans = writingSteps.flatMap((step, index) => {
    const next = writingSteps[index + 1];
    const span = { firstStep: step, lastStep: step };
    const news = run.changes
      .filter((change) => change.step >= step && change.step < (next ?? Infinity))
      .filter(({ revision }) => !run.operatorWrites.has(revision));
    return [
      planOf({ kind: 'down', ...span }, step),
      ...news.map(({ resource }) => planOf({ kind: 'relist', resource, ...span }, step)),
      ...(next === undefined ? [] : pairPlans(run, { firstStep: step, lastStep: next })),
    ];
  });
  return plans.filter(
    ({ disturbance: each }) => each.kind !== 'relist' || watched.has(each.resource),
  );
}

/** The plans for states that one step produces and the next one undoes. */
function pairPlans(run: Recording, span: { firstStep: number; lastStep: number }): Plan[] {
  const { firstStep, lastStep } = span;
  const writesOf = (step: number): readonly ObjectChange[] =>
    run.changes.filter((change) => change.step === step && run.stepWrites.has(change.revision));
  return writesOf(firstStep).flatMap((first) => {
    const second = writesOf(lastStep).find(({ key }) => key === first.key);
    if (second === undefined) return [];
    const relist = { kind: 'relist', resource: first.resource, ...span } as const;
    if (first.current === undefined) {
      return [planOf({ kind: 'recreate', ...span }, firstStep), planOf(relist, firstStep)];
    }
    if (!overwrites(second, first)) return [];
    const unseenSteps = Array.from({ length: lastStep - firstStep }, (_, i) => firstStep + i);
    return [planOf(relist, firstStep, { unseenSteps })];
  });
}

/** Whether `second` removes or edits again what `first` edited. A finalizer prevents a removal. */
function overwrites(second: ObjectChange, first: ObjectChange): boolean {
  if (first.previous === undefined || second.previous === undefined) return false;
  if (second.current === undefined) return true;
  const later = fieldsOf(second);
  return fieldsOf(first).some((field) => later.includes(field));
}

function fieldsOf({ previous, current }: ObjectChange): readonly string[] {
  if (previous === undefined || current === undefined) return [];
  return editedFields(previous, current, {})
    .map(formatPath)
    .filter((field) => !field.endsWith('.observedGeneration'));
}

/** The trigger, as a sentence. */
export function describePlan({ disturbance, step }: Plan, scenario: Scenario): string {
  if ('point' in disturbance) {
    const when = step === 0 ? 'At the start' : `In ${describeStep(scenario, step)}`;
    return `${when}, ${describeAtPoint(disturbance)}.`;
  }
  const steps = new Set([disturbance.firstStep, disturbance.lastStep]);
  const during = [...steps].map((each) => describeStep(scenario, each)).join(' and ');
  if (disturbance.kind !== 'relist') return `The operator is down during ${during}.`;
  return `The operator's watch of ${disturbance.resource} misses ${during}, and then expires.`;
}

function describeAtPoint({ kind, point }: PointDisturbance): string {
  const write = describePoint(point);
  switch (kind) {
    case 'kill':
      return `the operator is killed and restarted after its ${write}`;
    case 'timeout':
      return `the operator's ${write} commits, but times out`;
    case 'error':
      return `the operator's ${write} fails once with 500`;
    case 'conflict':
      return `the operator's ${write} meets a conflict`;
    case 'stale':
      return `the operator's watch of ${point.resource} lags behind its own ${write}`;
  }
}
