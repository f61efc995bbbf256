/**
 * Arithmetic on resource quantities by name, as in pod requests and quotas (k8s: ResourceList), and
 * the totals of a pod.
 */
import type { Accessor } from './field-names';
import { listAt, objectAt, textAt } from './fields';
import type { Json, JsonObject } from './object';
import { formatQuantity, parseQuantity, type Quantity } from './quantity';

/** Amounts by the names of their resources. */
export type Amounts = ReadonlyMap<string, Quantity>;

/** An empty resource list. */
export const NO_AMOUNTS: Amounts = new Map();
const ZERO: Quantity = { nanos: 0n, family: 'decimal' };

/** The quantity for a whole number, such as a count of objects. */
export function pieces(count: number): Quantity {
  return { nanos: BigInt(count) * 1_000_000_000n, family: 'decimal' };
}

/** The amounts at a path of an object. Values that are not quantities are skipped. */
export const amountsAt: Accessor<Amounts> = (
  value: Json | undefined,
  ...path: readonly string[]
) => {
  const list = objectAt(value, ...path);
  return new Map(
    Object.keys(list).flatMap((name) => {
      const quantity = parseQuantity(textAt(list, name));
      return quantity === undefined ? [] : [[name, quantity]];
    }),
  );
};

/** Formats amounts as a JSON ResourceList. */
export function amountsJson(amounts: Amounts): JsonObject {
  return Object.fromEntries([...amounts].map(([name, each]) => [name, formatQuantity(each)]));
}

/** The sum per resource. */
export function sumOf(lists: readonly Amounts[]): Amounts {
  return merged(NO_AMOUNTS, lists, plus);
}

/** What is left of `amounts` without `less`; may be negative. */
export function differenceOf(amounts: Amounts, less: Amounts): Amounts {
  return merged(amounts, [less], (a, b) => a - b);
}

/** The maximum per resource. */
export function largestOf(lists: readonly Amounts[]): Amounts {
  const [first = NO_AMOUNTS, ...others] = lists;
  return merged(first, others, (a, b) => (a > b ? a : b));
}

type Join = (a: bigint, b: bigint) => bigint;

const plus: Join = (a, b) => a + b;

function merged(first: Amounts, others: readonly Amounts[], join: Join): Amounts {
  const all = new Map(first);
  for (const other of others) mergeInto(all, other, join);
  return all;
}

function mergeInto(all: Map<string, Quantity>, other: Amounts, join: Join): void {
  for (const [name, right] of other) {
    const left = all.get(name) ?? ZERO;
    const { family } = left.nanos === 0n ? right : left;
    all.set(name, { nanos: join(left.nanos, right.nanos), family });
  }
}

/** Resources that can be specified at pod level. */
const isForWholePod = (name: string): boolean => /^(cpu|memory|hugepages-.+)$/.test(name);

/**
 * A pod's total requests or limits: the sum over its containers, or the peak during initialization
 * if that is larger. Sidecars (restartable init containers) count towards both. k8s:
 * component-helpers/resource, PodRequests and PodLimits.
 */
export function amountsOfPod(spec: Json | undefined, which: 'requests' | 'limits'): Amounts {
  const whole = [...amountsAt(spec, 'resources', which)].filter(([name]) => isForWholePod(name));
  const overhead = amountsAt(spec, 'overhead');
  const all = new Map([...amountsOfContainers(spec, which), ...whole]);
  const isAsked = ([name]: readonly [string, Quantity]): boolean =>
    which === 'requests' || (all.get(name)?.nanos ?? 0n) > 0n;
  return sumOf([all, new Map([...overhead].filter(isAsked))]);
}

/** Like {@link amountsOfPod}, without pod-level resources and overhead. */
export function amountsOfContainers(spec: Json | undefined, which: 'requests' | 'limits'): Amounts {
  const amounts = (container: Json): Amounts => amountsAt(container, 'resources', which);
  const besides = new Map<string, Quantity>();
  const before = listAt(spec, 'initContainers').map((container) => {
    const own = amounts(container);
    // For any other resource, the sidecars alone take no more than they do in the end.
    const shared = new Map(own.keys().map((name) => [name, besides.get(name) ?? ZERO]));
    if (textAt(container, 'restartPolicy') === 'Always') mergeInto(besides, own, plus);
    return sumOf([shared, own]);
  });
  return largestOf([sumOf([...listAt(spec, 'containers').map(amounts), besides]), ...before]);
}
