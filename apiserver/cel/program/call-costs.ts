/**
 * What a call costs when it runs (k8s: apiserver/pkg/cel/library/cost.go; cel-go:
 * interpreter/runtimecost.go). One that is not in the tables costs 1.
 */
import type { FeatureGates } from '../../features';
import type { Overload } from '../functions';
import {
  characterCount,
  isKind,
  isList,
  isMap,
  kindOf,
  type CelList,
  type CelValue,
  type Spend,
} from '../values';

/** The cost of creating a list, a map and an object. */
export const CREATION_COSTS = { list: 10, map: 30, struct: 40 } as const;

/** The cost of a call with these arguments and this result. */
export type RunCost = (args: CelList, result: CelValue, spend: Spend) => number;

function sizeOf(value: CelValue | undefined): number {
  if (typeof value === 'string') return characterCount(value);
  if (typeof value !== 'object' || value === null) return 1;
  if (isList(value) || value instanceof Uint8Array) return value.length;
  if (value.kind === 'map') return value.keys.length;
  if (value.kind === 'ip') return value.family === 4 ? 4 : 16;
  if (value.kind === 'cidr') return Math.ceil(value.length / 8);
  return value.kind === 'optional' ? sizeOf(value.value) : 1;
}

const scan = (size: number): number => Math.ceil(size * 0.1);
const unit: RunCost = () => 1;
const read: RunCost = ([text]) => scan(sizeOf(text));
const readTwice: RunCost = ([text]) => scan(2 * sizeOf(text));
const compared: RunCost = ([a, b], _, spend) => {
  // Counting characters scans the longer string too.
  const left = sizeOf(a);
  const right = sizeOf(b);
  if (typeof a === 'string' || typeof b === 'string') spend((left + right) / 1000);
  return scan(Math.min(left, right));
};
const matched: RunCost = ([text, pattern]) =>
  scan(1 + sizeOf(text)) * Math.ceil(sizeOf(pattern) * 0.25);
const traversed: RunCost = ([value = null], _, spend) => traversalCost(value, spend);

function traversalCost(value: CelValue, spend: Spend): number {
  spend(1);
  if (typeof value === 'string') return Math.floor(Buffer.byteLength(value) * 0.1);
  if (value instanceof Uint8Array) return Math.floor(value.length * 0.1);
  if (!isList(value) && !isMap(value)) return 1;
  const parts = isList(value) ? value : value.keys.flatMap((key) => [key, value.get(key) ?? null]);
  return parts.reduce<number>((sum, part) => sum + traversalCost(part, spend), 0);
}

function contained(isNetwork: boolean): RunCost {
  return ([network, other]) =>
    scan(2 * sizeOf(network)) +
    (isNetwork ? scan(sizeOf(network)) + 1 : 0) +
    (typeof other === 'string' ? scan(sizeOf(other)) : 0);
}

/** By format, the pattern length that Kubernetes charges for validating; 30 if not listed. */
const FORMAT_PATTERN_LENGTHS: Readonly<Record<string, number>> = {
  dns1123Subdomain: 60,
  dns1123SubdomainPrefix: 60,
  qualifiedName: 60,
  labelValue: 40,
  uri: 1103,
  uuid: 70,
  byte: 84,
  date: 71,
  datetime: 71,
};

const validated: RunCost = ([format = null, text]) => {
  const length = isKind(format, 'format') ? FORMAT_PATTERN_LENGTHS[format.text] : undefined;
  return scan(1 + sizeOf(text)) * Math.ceil((length ?? 30) * 0.25);
};

const selected: RunCost = ([, selector]) => {
  const requirementCost = CREATION_COSTS.list + CREATION_COSTS.struct;
  const size = sizeOf(selector);
  return CREATION_COSTS.list + scan(size) + Math.ceil(size / 2) * requirementCost;
};

const OPAQUE = ['quantity', 'ip', 'cidr', 'format', 'url', 'semver'];

function each(names: string, cost: RunCost): readonly (readonly [string, RunCost])[] {
  return names.split(' ').map((name) => [name, cost]);
}

/** Costs by function name, whichever overload is called. */
const BY_NAME: ReadonlyMap<string, RunCost> = new Map([
  ...each('.isSorted .sum .max .min .indexOf .lastIndexOf .includes', traversed),
  ...each('url .lowerAscii .upperAscii .substring .trim jsonpatch.escapeKey', read),
  ...each('ip cidr isIP isCIDR quantity isQuantity semver isSemver', read),
  ...each('.replace .split ip.isCanonical', readTwice),
  ...each('.find .findAll', matched),
  ...each('.fieldSelector .labelSelector', selected),
  ['.join', (_, result) => scan(2 * sizeOf(result))],
  ['.containsIP', contained(false)],
  ['.containsCIDR', contained(true)],
  ['.validate', validated],
  // Lets an expression make two checks.
  ['.check', () => 350_000],
  ['_==_', (...call) => (OPAQUE.includes(kindOf(call[0][0] ?? null)) ? 1 : compared(...call))],
  ['_!=_', compared],
]);

const listOf = (steps: number): number => Math.floor(steps) + 1 + CREATION_COSTS.list;

/** k8s: sorting costs as if every pair of items were compared. */
export function sortingCost(list: CelValue): number {
  const first = isList(list) ? list[0] : undefined;
  const isText = typeof first === 'string' || first instanceof Uint8Array;
  return listOf(sizeOf(list) ** 2 * (isText ? 2.1 : 2));
}

function crossed(factor: number): RunCost {
  return ([a, b]) => 1 + factor * sizeOf(a) * sizeOf(b);
}

/** Costs of calls for which the checker found one overload: by name, or name and last parameter. */
const BY_OVERLOAD: ReadonlyMap<string, RunCost> = new Map([
  ...each('.startsWith .endsWith bytes(string) string(bytes) strings.quote .format', read),
  ...each('_<_(string) _<=_(string) _>_(string) _>=_(string)', compared),
  ...each('_<_(bytes) _<=_(bytes) _>_(bytes) _>=_(bytes)', compared),
  ...each('_+_(string) _+_(bytes)', ([a, b]) => scan(sizeOf(a) + sizeOf(b))),
  ...each('.slice .reverse lists.range', (_, result) => listOf(sizeOf(result))),
  ...each('.sort .distinct', ([list = null]) => sortingCost(list)),
  ...each('sets.contains sets.intersects', crossed(1)),
  ['sets.equivalent', crossed(2)],
  [
    '.flatten',
    ([list, depth]) => listOf(sizeOf(list) * (typeof depth === 'bigint' ? Number(depth) : 1)),
  ],
  ['@in(list)', ([, list]) => sizeOf(list)],
  ['.matches', matched],
  ['.contains', ([text, part]) => scan(sizeOf(text)) * scan(sizeOf(part))],
]);

/** The cost of a call for which the checker found these overloads. */
export function runCost(
  name: string,
  overloads: readonly Overload[],
  gates: FeatureGates,
): RunCost {
  const last = overloads[0]?.parameters.at(-1)?.name ?? '';
  const own = BY_OVERLOAD.get(name) ?? BY_OVERLOAD.get(`${name}(${last})`);
  const cost = BY_NAME.get(name) ?? (overloads.length === 1 ? own : undefined) ?? unit;
  if (gates.isEnabled('CelSizeTracking') || !/^_[=!]=_$/.test(name)) return cost;
  // An optional counts as one item, whatever it holds.
  return (args, ...rest) =>
    cost(
      args.map((arg) => (isKind(arg, 'optional') ? null : arg)),
      ...rest,
    );
}
