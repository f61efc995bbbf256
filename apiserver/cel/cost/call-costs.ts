/**
 * The estimated costs of functions by argument size (k8s: apiserver/pkg/cel/library/cost.go, and
 * cel-go's own). A function that is not in the table costs 1.
 */
import type { FeatureGates } from '../../features';
import type { Type } from '../cel-type';
import { declaredSize, itemPlace, literalCount, literalNumber, sizeOf, type Part } from './part';
import {
  exactly,
  patternFactor,
  productOf,
  scan,
  sumOf,
  textFactor,
  times,
  unknownSize,
  type Size,
} from './size';

/** cel-go: the cost of creating a list. */
export const LIST_COST = 10;
/** cel-go: the cost of creating a map. */
export const MAP_COST = 30;

/** What a call costs without its arguments, and how large its result is, if that is known. */
export interface CallCost {
  readonly cost: number;
  readonly size?: Size;
}

/** The cost of a function whose parameters have these types. */
export function callCost(
  name: string,
  parameters: readonly Type[],
  parts: readonly Part[],
  gates: FeatureGates,
): CallCost {
  const [first, second, third] = parts;
  const cost = costs[name] ?? (gates.isEnabled('CelUrlPartSizes') ? urlPartCosts[name] : undefined);
  if (first === undefined || cost === undefined) return { cost: 1 };
  return cost({ first, second: second ?? first, third, parameters });
}

interface Call {
  /** The first argument, or a method's receiver. */
  readonly first: Part;
  readonly second: Part;
  readonly third: Part | undefined;
  readonly parameters: readonly Type[];
}

type Cost = (call: Call) => CallCost;

const isText = (type: Type | undefined): boolean =>
  type?.name === 'string' || type?.name === 'bytes';

/** The cost of scanning a string, at `factor` per character. */
function reading(factor = textFactor, hasSameSize = false): Cost {
  return ({ first }) => {
    const size = sizeOf(first);
    return { cost: scan(size.max, factor), ...(hasSameSize ? { size } : {}) };
  };
}

const added: Cost = ({ first, second, parameters: [type] }) => {
  if (type?.name !== 'list' && !isText(type)) return { cost: 1 };
  const size = sumOf(sizeOf(first), sizeOf(second));
  return { cost: type?.name === 'list' ? 1 : scan(size.max), size };
};

/** The cost of a comparison, which scans both sides up to the end of the shorter one. */
const compared: Cost = ({ first, second }) => ({
  cost: scan(Math.min(sizeOf(first).max, sizeOf(second).max)),
});

const ordered: Cost = (call) => (isText(call.parameters[0]) ? compared(call) : { cost: 1 });

const comparedAtOnce: ReadonlySet<string> = new Set(['cidr', 'ip', 'quantity', 'semver']);

const equal: Cost = (call) => {
  const [left, right] = call.parameters;
  if (left === undefined || left.name !== right?.name) return compared(call);
  if (left.name === 'url') return { cost: scan(call.second.size?.max ?? 1) };
  // The name of a format has 64 characters at most.
  if (left.name === 'format') return { cost: scan(64) };
  return comparedAtOnce.has(left.name) ? { cost: 1 } : compared(call);
};

const contained: Cost = ({ second, parameters: [, container] }) => ({
  cost: container?.name === 'map' ? 1 : sizeOf(second).max,
});

/** The cost of matching a pattern; even an empty string costs something. */
function matched(hasSize: boolean): Cost {
  return ({ first, second }) => {
    const { max } = sizeOf(first);
    const cost = times(scan(max + 1), scan(sizeOf(second).max, patternFactor));
    return hasSize ? { cost, size: { min: 0, max } } : { cost };
  };
}

/** The cost of visiting each item of a list, or of scanning a string. */
const visited: Cost = ({ first }) => {
  const { max } = sizeOf(first);
  if (first.type.name !== 'list') return { cost: scan(max) };
  const item = first.place === undefined ? undefined : declaredSize(itemPlace(first.place));
  const each = isText(first.type.of[0]) ? 1 + scan((item ?? unknownSize).max) : 1;
  return { cost: times(max, each) };
};

const joined: Cost = ({ first, second, parameters }) => {
  const list = sizeOf(first);
  const item = first.place === undefined ? undefined : declaredSize(itemPlace(first.place));
  // k8s counts no items for a `dyn`.
  const items = first.type.name === 'list' ? productOf(list, item ?? unknownSize) : exactly(0);
  const gaps = { min: Math.max(0, list.min - 1), max: Math.max(0, list.max - 1) };
  const size = parameters.length === 1 ? items : sumOf(items, productOf(sizeOf(second), gaps));
  return { cost: scan(size.max), size };
};

const replaced: Cost = ({ first, second, third }) => {
  const text = sizeOf(first);
  const old = sizeOf(second);
  const by = third === undefined ? unknownSize : sizeOf(third);
  const isLonger = by.max > old.min;
  // An empty string matches before each character and at the end.
  const count = old.min === 0 ? text.max + 1 : isLonger ? Math.ceil(text.max / old.min) : 0;
  const kept = old.min === 0 || !isLonger ? text.max : 0;
  const size = { min: 0, max: times(count, by.max) + kept };
  return { cost: scan(text.max, 2 * textFactor), size };
};

const split: Cost = ({ first, third }) => {
  const { max } = sizeOf(first);
  const limit = third === undefined ? undefined : literalNumber(third);
  const most = limit === undefined ? max : limit < 0 ? Infinity : limit;
  return { cost: scan(max, 2 * textFactor), size: { min: 0, max: most } };
};

/** The cost of building a list, at `factor` for each item of the result. */
function listOf(size: Size, factor = 1): CallCost {
  return { cost: scan(size.max, factor) + 1 + LIST_COST, size };
}

const sorted: Cost = ({ first, parameters: [list] }) => {
  const size = sizeOf(first);
  return listOf(productOf(size, size), isText(list?.of[0]) ? 2 + textFactor : 2);
};

const addressed = (more: number): Cost => {
  // Two times the sixteen bytes of an address.
  const cost = scan(32) + more;
  return ({ second, parameters: [, other] }) => ({
    cost: other?.name === 'string' ? cost + scan(sizeOf(second).max) : cost,
  });
};

/** The cost of comparing every pair of items from two lists. */
function crossed(factor: number): Cost {
  return ({ first, second }) => ({
    cost: 1 + times(factor, times(sizeOf(first).max, sizeOf(second).max)),
  });
}

const urlPart: Cost = ({ first }) => ({ cost: 1, size: sizeOf(first) });

const urlPartCosts: Readonly<Record<string, Cost>> = {
  '.getScheme': urlPart,
  '.getHost': urlPart,
  '.getHostname': urlPart,
  '.getPort': urlPart,
  '.getQuery': urlPart,
  // An escaped byte takes three characters.
  '.getEscapedPath': ({ first }) => ({
    cost: 1,
    size: productOf(sizeOf(first), { min: 1, max: 3 }),
  }),
};

const parsed = reading();
const changed = reading(textFactor, true);

const costs: Readonly<Record<string, Cost>> = {
  '_+_': added,
  '_==_': equal,
  '_!=_': compared,
  '_<_': ordered,
  '_<=_': ordered,
  '_>_': ordered,
  '_>=_': ordered,
  '@in': contained,
  '.matches': matched(false),
  '.find': matched(true),
  '.findAll': matched(true),
  '.contains': ({ first, second }) => ({
    cost: times(scan(sizeOf(first).max), scan(sizeOf(second).max)),
  }),
  '.startsWith': ({ second }) => ({ cost: scan(sizeOf(second).max) }),
  '.endsWith': ({ second }) => ({ cost: scan(sizeOf(second).max) }),
  '.format': parsed,
  '.lowerAscii': changed,
  '.upperAscii': changed,
  '.trim': changed,
  '.substring': changed,
  '.replace': replaced,
  '.split': split,
  '.join': joined,
  'strings.quote': ({ first }) => {
    const { min, max } = sizeOf(first);
    return { cost: scan(max), size: { min: min + 2, max: max * 2 + 2 } };
  },
  bytes: ({ first, parameters: [type] }) => {
    const { min, max } = sizeOf(first);
    return type?.name === 'string' ? { cost: scan(max), size: { min, max: max * 4 } } : { cost: 1 };
  },
  string: ({ first, parameters: [type] }) => {
    const { max } = sizeOf(first);
    return type?.name === 'bytes' ? { cost: scan(max), size: { min: 0, max } } : { cost: 1 };
  },
  '.isSorted': visited,
  '.sum': visited,
  '.max': visited,
  '.min': visited,
  '.indexOf': visited,
  '.lastIndexOf': visited,
  '.includes': (call) =>
    call.first.type.name === 'list' ? visited(call) : { cost: sizeOf(call.first).max },
  '.sort': sorted,
  '.distinct': ({ first }) => listOf(productOf(sizeOf(first), sizeOf(first)), 2),
  '.reverse': ({ first }) => listOf(sizeOf(first)),
  '.flatten': ({ first, second, parameters }) =>
    listOf(sizeOf(first), parameters.length === 1 ? 1 : (literalCount(second) ?? Infinity)),
  '.slice': ({ first, second, third }) => {
    const end = third === undefined ? undefined : literalCount(third);
    return listOf(exactly((end ?? sizeOf(first).max) - (literalCount(second) ?? 0)));
  },
  'lists.range': ({ first }) => listOf(exactly(literalCount(first) ?? Infinity)),
  'sets.contains': crossed(1),
  'sets.intersects': crossed(1),
  'sets.equivalent': crossed(2),
  url: changed,
  ip: parsed,
  'ip.isCanonical': reading(2 * textFactor),
  isIP: parsed,
  cidr: parsed,
  isCIDR: parsed,
  '.containsIP': addressed(0),
  // The network is masked first, which scans its address once more.
  '.containsCIDR': addressed(scan(16) + 1),
  quantity: parsed,
  isQuantity: parsed,
  semver: parsed,
  isSemver: parsed,
  // The pattern behind a named format is taken to have 128 characters.
  '.validate': ({ second }) => ({ cost: scan(scan(sizeOf(second).max), 128 * patternFactor) }),
};
