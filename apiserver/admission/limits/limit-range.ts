/**
 * Applies LimitRanges to pods and claims, as pure functions: omitted requests and limits get their
 * defaults, and all amounts must be within their bounds. The messages are those of the k8s
 * LimitRanger plugin.
 */
import { amountsAt, amountsOfPod, NO_AMOUNTS, type Amounts } from '../../machinery/amounts';
import { ErrorBudget, ValidationAborted } from '../../machinery/error-budget';
import { objectAt, objectsAt, textAt } from '../../machinery/fields';
import type { Json, JsonObject, KubernetesObject } from '../../machinery/object';
import { formatQuantity, type Quantity } from '../../machinery/quantity';
import { defaultsBudget } from '../../machinery/size-budget';

const NOTE = 'kubernetes.io/limit-ranger';

const CONTAINER_LISTS = [
  { field: 'containers', called: 'container' },
  { field: 'initContainers', called: 'init container' },
] as const;

const DEFAULT_FIELDS = { requests: 'defaultRequest', limits: 'default' } as const;

/** The defaults of one LimitRange for either requests or limits. */
interface Defaults {
  readonly which: keyof typeof DEFAULT_FIELDS;
  readonly amounts: readonly (readonly [name: string, amount: Json | undefined])[];
}

/**
 * The pod with the defaults of the LimitRanges. An annotation lists what the last of them to add
 * anything has added.
 */
export function withDefaults(
  pod: KubernetesObject,
  ranges: readonly KubernetesObject[],
): KubernetesObject {
  const effective = effectiveDefaults(ranges);
  if (effective.length === 0) return pod;
  const budget = defaultsBudget();
  const notes = effective.map((): string[] => []);
  const completed = (container: JsonObject, called: string): JsonObject => {
    const copies: Partial<Record<Defaults['which'], Record<string, Json | undefined>>> = {};
    for (const [index, ofRange] of effective.entries()) {
      for (const { which, amounts } of ofRange) {
        const given = objectAt(container, 'resources', which);
        const missing = amounts.filter(([name]) => given[name] === undefined);
        if (missing.length === 0) continue;
        for (const [name, amount] of missing) {
          budget.spendOn(amount, name);
          (copies[which] ??= { ...given })[name] = amount;
        }
        const names = missing
          .map(([name]) => name)
          .sort()
          .join(', ');
        const note = `${names} ${which.slice(0, -1)} for ${called} ${textAt(container, 'name')}`;
        notes[index]?.push(note);
      }
    }
    return { ...container, resources: { ...objectAt(container, 'resources'), ...copies } };
  };
  const spec = { ...objectAt(pod, 'spec') };
  for (const { field, called } of CONTAINER_LISTS) {
    const containers = objectsAt(spec, field);
    if (containers.length > 0) spec[field] = containers.map((each) => completed(each, called));
  }
  const last = notes.findLast((ofRange) => ofRange.length > 0);
  if (last === undefined) return pod;
  const note = `LimitRanger plugin set: ${last.join('; ')}`;
  const annotations = { ...pod.metadata.annotations, [NOTE]: note };
  return { ...pod, metadata: { ...pod.metadata, annotations }, spec };
}

/** The defaults of each LimitRange that has any which no earlier one has. */
function effectiveDefaults(ranges: readonly KubernetesObject[]): readonly (readonly Defaults[])[] {
  const seen = { requests: new Set<string>(), limits: new Set<string>() };
  const defaultsOf = (range: KubernetesObject, which: Defaults['which']): Defaults => {
    const all = new Map(
      limitsFor('Container', [range]).flatMap((limit) =>
        Object.entries(objectAt(limit, DEFAULT_FIELDS[which])),
      ),
    );
    const amounts = [...all].filter(([name]) => !seen[which].has(name) && seen[which].add(name));
    return { which, amounts };
  };
  return ranges
    .map((range) => [defaultsOf(range, 'requests'), defaultsOf(range, 'limits')])
    .filter((ofRange) => ofRange.some(({ amounts }) => amounts.length > 0));
}

/** The requests and limits of a pod, container or claim. */
interface Asked {
  readonly requests: Amounts;
  readonly limits: Amounts;
}

/** The amounts to check, and those that an update may keep. */
interface Subject {
  readonly asked: Asked;
  readonly old: Asked | undefined;
}

/** The most containers times bounds. Any number of LimitRanges can apply to a pod. */
const BOUND_CHECKS_MAX = 1_000_000;

/** A pod's violations of the bounds. An update may keep the amounts that `old` had. */
export function podFaults(
  pod: KubernetesObject,
  ranges: readonly KubernetesObject[],
  old?: KubernetesObject,
): readonly string[] {
  if (ranges.length === 0) return [];
  const asked = ({ spec }: KubernetesObject): Asked => ({
    requests: amountsOfPod(spec, 'requests'),
    limits: amountsOfPod(spec, 'limits'),
  });
  const containers = CONTAINER_LISTS.flatMap(({ field }) => {
    const olds = Map.groupBy(objectsAt(old, 'spec', field), (each) => textAt(each, 'name'));
    return objectsAt(pod, 'spec', field).map((container) => {
      const before = olds.get(textAt(container, 'name'))?.[0];
      return { asked: askedBy(container), old: before && askedBy(before) };
    });
  });
  const whole =
    limitsFor('Pod', ranges).length === 0 ? [] : [{ asked: asked(pod), old: old && asked(old) }];
  return faults(
    ranges,
    new Map([
      ['Pod', whole],
      ['Container', containers],
    ]),
  );
}

/** A claim's violations of the bounds. Only its requests are checked, not its limits. */
export function claimFaults(
  claim: KubernetesObject,
  ranges: readonly KubernetesObject[],
  old?: KubernetesObject,
): readonly string[] {
  const asked = (each: KubernetesObject): Asked => ({
    requests: amountsAt(each, 'spec', 'resources', 'requests'),
    limits: NO_AMOUNTS,
  });
  const subject = { asked: asked(claim), old: old && asked(old) };
  return faults(ranges, new Map([['PersistentVolumeClaim', [subject]]]));
}

function limitsFor(type: string, ranges: readonly KubernetesObject[]): readonly JsonObject[] {
  return limitsOf(ranges).filter((limit) => textAt(limit, 'type') === type);
}

function limitsOf(ranges: readonly KubernetesObject[]): readonly JsonObject[] {
  return ranges.flatMap((range) => objectsAt(range, 'spec', 'limits'));
}

function askedBy(container: JsonObject): Asked {
  const of = (which: string): Amounts => amountsAt(container, 'resources', which);
  return { requests: of('requests'), limits: of('limits') };
}

function faults(
  ranges: readonly KubernetesObject[],
  subjectsByType: ReadonlyMap<string, readonly Subject[]>,
): readonly string[] {
  const budget = new ErrorBudget();
  let checks = 0;
  return limitsOf(ranges).flatMap((limit) => {
    const subjects = subjectsByType.get(textAt(limit, 'type')) ?? [];
    const bounds = boundsOf(limit);
    if (bounds.length === 0) return [];
    checks += subjects.length * bounds.length;
    if (checks > BOUND_CHECKS_MAX) {
      throw new ValidationAborted(
        `the containers times the bounds of LimitRanges exceed the limit of ${BOUND_CHECKS_MAX}`,
      );
    }
    return subjects.flatMap(({ asked, old }) =>
      bounds.flatMap(({ resource, judge, rule, bound }) => {
        if (old !== undefined && isSame(resource, asked, old)) return [];
        const request = asked.requests.get(resource);
        const fault = judge({ rule, bound, request, most: asked.limits.get(resource) });
        return fault === undefined ? [] : [budget.spendOn(fault)];
      }),
    );
  });
}

/** One bound of a LimitRange. */
interface Bound extends Pick<Question, 'rule' | 'bound'> {
  readonly resource: string;
  readonly judge: Judge;
}

function boundsOf(limit: JsonObject): readonly Bound[] {
  const type = textAt(limit, 'type');
  const bounds = (field: string, judge: Judge, about: (resource: string) => string): Bound[] =>
    [...amountsAt(limit, field)].map(([resource, bound]) => {
      const rule = `${about(resource)} per ${type} is ${formatQuantity(bound)}`;
      return { resource, judge, rule, bound };
    });
  const above = type === 'PersistentVolumeClaim' ? claimAboveMaximum : aboveMaximum;
  return [
    ...bounds('min', belowMinimum, (resource) => `minimum ${resource} usage`),
    ...bounds('max', above, (resource) => `maximum ${resource} usage`),
    ...bounds(
      'maxLimitRequestRatio',
      aboveRatio,
      (resource) => `${resource} max limit to request ratio`,
    ),
  ];
}

function isSame(resource: string, asked: Asked, old: Asked): boolean {
  return (['requests', 'limits'] as const).every(
    (which) => asked[which].get(resource)?.nanos === old[which].get(resource)?.nanos,
  );
}

/** A bound, with the request and limit for the same resource. */
interface Question {
  /** How a message states the bound. */
  readonly rule: string;
  readonly bound: Quantity;
  readonly request: Quantity | undefined;
  readonly most: Quantity | undefined;
}

type Judge = (question: Question) => string | undefined;

const belowMinimum: Judge = ({ rule, bound, request, most }) => {
  if (request === undefined) return `${rule}.  No request is specified`;
  if (request.nanos < bound.nanos) return `${rule}, but request is ${formatQuantity(request)}`;
  if (most === undefined || most.nanos >= bound.nanos) return undefined;
  return `${rule}, but limit is ${formatQuantity(most)}`;
};

const aboveMaximum: Judge = ({ rule, bound, request, most }) => {
  if (most === undefined) return `${rule}.  No limit is specified`;
  if (most.nanos > bound.nanos) return `${rule}, but limit is ${formatQuantity(most)}`;
  if (request === undefined || request.nanos <= bound.nanos) return undefined;
  return `${rule}, but request is ${formatQuantity(request)}`;
};

const claimAboveMaximum: Judge = ({ rule, bound, request }) => {
  if (request === undefined) return `${rule}.  No request is specified`;
  if (request.nanos <= bound.nanos) return undefined;
  return `${rule}, but request is ${formatQuantity(request)}`;
};

const aboveRatio: Judge = ({ rule, bound, request, most }) => {
  const asked = request?.nanos ?? 0n;
  const limited = most?.nanos ?? 0n;
  if (asked === 0n) return `${rule}, but no request is specified or request is 0`;
  if (limited === 0n) return `${rule}, but no limit is specified or limit is 0`;
  if (limited * 1_000_000_000n <= asked * bound.nanos) return undefined;
  return `${rule}, but provided ratio is ${(Number(limited) / Number(asked)).toFixed(6)}`;
};
