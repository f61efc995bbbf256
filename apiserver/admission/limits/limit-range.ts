/**
 * Applies a LimitRange to pods and claims, as pure functions: omitted requests and limits get its
 * defaults, and all amounts must be within its bounds. The messages are those of the k8s
 * LimitRanger plugin.
 */
import { amountsAt, amountsOfPod, NO_AMOUNTS, type Amounts } from '../../machinery/amounts';
import { ErrorBudget } from '../../machinery/error-budget';
import { objectAt, objectsAt, textAt } from '../../machinery/fields';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import { formatQuantity, type Quantity } from '../../machinery/quantity';
import { defaultsBudget, type SizeBudget } from '../../machinery/size-budget';

const NOTE = 'kubernetes.io/limit-ranger';

/** The pod with the defaults of a LimitRange, and an annotation that lists what was added. */
export function withDefaults(pod: KubernetesObject, range: KubernetesObject): KubernetesObject {
  const ofContainers = objectsAt(range, 'spec', 'limits').filter(isFor('Container'));
  const merged = (name: string): JsonObject =>
    Object.fromEntries(ofContainers.flatMap((each) => Object.entries(objectAt(each, name))));
  const defaults = { requests: merged('defaultRequest'), limits: merged('default') };
  const notes: string[] = [];
  const budget = defaultsBudget();
  const completed = (kind: string, called: string): JsonObject => {
    const containers = objectsAt(pod, 'spec', kind);
    if (containers.length === 0) return {};
    return {
      [kind]: containers.map((each) =>
        completedContainer(each, { called, defaults, notes, budget }),
      ),
    };
  };
  const spec = {
    ...objectAt(pod, 'spec'),
    ...completed('containers', 'container'),
    ...completed('initContainers', 'init container'),
  };
  if (notes.length === 0) return pod;
  const note = `LimitRanger plugin set: ${notes.join('; ')}`;
  const annotations = { ...pod.metadata.annotations, [NOTE]: note };
  return { ...pod, metadata: { ...pod.metadata, annotations }, spec };
}

function completedContainer(
  container: JsonObject,
  {
    called,
    defaults,
    notes,
    budget,
  }: {
    readonly called: string;
    readonly defaults: { readonly requests: JsonObject; readonly limits: JsonObject };
    readonly notes: string[];
    readonly budget: SizeBudget;
  },
): JsonObject {
  const resources = { ...objectAt(container, 'resources') };
  for (const which of ['requests', 'limits'] as const) {
    const given = objectAt(resources, which);
    const missing = Object.keys(defaults[which]).filter((name) => given[name] === undefined);
    if (missing.length === 0) continue;
    for (const name of missing) budget.spendOn(defaults[which][name], name);
    resources[which] = { ...defaults[which], ...given };
    const names = missing.sort().join(', ');
    notes.push(`${names} ${which.slice(0, -1)} for ${called} ${textAt(container, 'name')}`);
  }
  return { ...container, resources };
}

/** The requests and limits of a pod, container or claim. */
interface Asked {
  readonly requests: Amounts;
  readonly limits: Amounts;
}

/** A pod's violations of the bounds. An update may keep the amounts that `old` had. */
export function podFaults(
  pod: KubernetesObject,
  range: KubernetesObject,
  old?: KubernetesObject,
): readonly string[] {
  const budget = new ErrorBudget();
  return objectsAt(range, 'spec', 'limits').flatMap((limit) => {
    if (isFor('Pod')(limit)) {
      const asked = ({ spec }: KubernetesObject): Asked => ({
        requests: amountsOfPod(spec, 'requests'),
        limits: amountsOfPod(spec, 'limits'),
      });
      return faults(limit, asked(pod), old && asked(old));
    }
    if (!isFor('Container')(limit)) return [];
    return ['containers', 'initContainers'].flatMap((kind) => {
      const olds = Map.groupBy(objectsAt(old, 'spec', kind), (each) => textAt(each, 'name'));
      return objectsAt(pod, 'spec', kind).flatMap((container) => {
        const before = olds.get(textAt(container, 'name'))?.[0];
        return faults(limit, askedBy(container), before && askedBy(before)).map((fault) =>
          budget.spendOn(fault),
        );
      });
    });
  });
}

/** A claim's violations of the bounds. Only its requests are checked, not its limits. */
export function claimFaults(
  claim: KubernetesObject,
  range: KubernetesObject,
  old?: KubernetesObject,
): readonly string[] {
  const asked = (each: KubernetesObject): Asked => ({
    requests: amountsAt(each, 'spec', 'resources', 'requests'),
    limits: NO_AMOUNTS,
  });
  return objectsAt(range, 'spec', 'limits')
    .filter(isFor('PersistentVolumeClaim'))
    .flatMap((limit) => faults(limit, asked(claim), old && asked(old)));
}

const isFor =
  (type: string) =>
  (limit: JsonObject): boolean =>
    textAt(limit, 'type') === type;

function askedBy(container: JsonObject): Asked {
  const of = (which: string): Amounts => amountsAt(container, 'resources', which);
  return { requests: of('requests'), limits: of('limits') };
}

function faults(limit: JsonObject, asked: Asked, old: Asked | undefined): readonly string[] {
  const type = textAt(limit, 'type');
  const judged = (name: string, judge: Judge): readonly string[] =>
    [...amountsAt(limit, name)]
      .filter(([resource]) => old === undefined || !isSame(resource, asked, old))
      .map(([resource, bound]) => {
        const request = asked.requests.get(resource);
        const most = asked.limits.get(resource);
        return judge({
          about: `${resource} ${WORDS[name] ?? ''} per ${type}`,
          bound,
          request,
          most,
        });
      })
      .filter((fault) => fault !== undefined);
  return [
    ...judged('min', belowMinimum),
    ...judged('max', type === 'PersistentVolumeClaim' ? claimAboveMaximum : aboveMaximum),
    ...judged('maxLimitRequestRatio', aboveRatio),
  ];
}

const WORDS: Readonly<Record<string, string>> = {
  min: 'usage',
  max: 'usage',
  maxLimitRequestRatio: 'max limit to request ratio',
};

function isSame(resource: string, asked: Asked, old: Asked): boolean {
  return (['requests', 'limits'] as const).every(
    (which) => asked[which].get(resource)?.nanos === old[which].get(resource)?.nanos,
  );
}

/** A bound, with the request and limit for the same resource. */
interface Question {
  readonly about: string;
  readonly bound: Quantity;
  readonly request: Quantity | undefined;
  readonly most: Quantity | undefined;
}

type Judge = (question: Question) => string | undefined;

const belowMinimum: Judge = ({ about, bound, request, most }) => {
  const rule = `minimum ${about} is ${formatQuantity(bound)}`;
  if (request === undefined) return `${rule}.  No request is specified`;
  if (request.nanos < bound.nanos) return `${rule}, but request is ${formatQuantity(request)}`;
  if (most === undefined || most.nanos >= bound.nanos) return undefined;
  return `${rule}, but limit is ${formatQuantity(most)}`;
};

const aboveMaximum: Judge = ({ about, bound, request, most }) => {
  const rule = `maximum ${about} is ${formatQuantity(bound)}`;
  if (most === undefined) return `${rule}.  No limit is specified`;
  if (most.nanos > bound.nanos) return `${rule}, but limit is ${formatQuantity(most)}`;
  if (request === undefined || request.nanos <= bound.nanos) return undefined;
  return `${rule}, but request is ${formatQuantity(request)}`;
};

const claimAboveMaximum: Judge = ({ about, bound, request }) => {
  const rule = `maximum ${about} is ${formatQuantity(bound)}`;
  if (request === undefined) return `${rule}.  No request is specified`;
  if (request.nanos <= bound.nanos) return undefined;
  return `${rule}, but request is ${formatQuantity(request)}`;
};

const aboveRatio: Judge = ({ about, bound, request, most }) => {
  const rule = `${about} is ${formatQuantity(bound)}`;
  const asked = request?.nanos ?? 0n;
  const limited = most?.nanos ?? 0n;
  if (asked === 0n) return `${rule}, but no request is specified or request is 0`;
  if (limited === 0n) return `${rule}, but no limit is specified or limit is 0`;
  if (limited * 1_000_000_000n <= asked * bound.nanos) return undefined;
  return `${rule}, but provided ratio is ${(Number(limited) / Number(asked)).toFixed(6)}`;
};
