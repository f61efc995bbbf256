/**
 * Generates the steps of the differential test. It uses few keys, so that operations collide; bytes
 * at both ends of the sort order; and occasional invalid requests. A new store option needs a draw
 * here, a field in `step.ts`, and its conversion in `request.ts` and `etcd-codec.ts`.
 */
import type { Random } from '../../../base/ports/random';
import { drawAuth, hasEmptyRange, USERS } from './auth-steps';
import type {
  BoundName,
  CompareStep,
  KeysStep,
  OperationStep,
  SelectionStep,
  Step,
  TxnStep,
} from './step';

/** The store allows 128 in a transaction. */
const ABOUT_TOO_MANY_OPERATIONS = [126, 127, 128, 129] as const;
const LEASES = 5;
const LETTERS = ['a', 'b', 'c', '\0', '\xff'] as const;
const VALUES = ['', 'x', 'y', 'z', 'x\0'] as const;
const TARGETS = ['version', 'createRevision', 'modRevision', 'value', 'leaseId'] as const;
const OPERATORS = ['equal', 'equal', 'notEqual', 'greater', 'less'] as const;

const SORT_TARGETS = ['key', 'version', 'createRevision', 'modRevision', 'value'] as const;
const ORDERS = ['ascending', 'descending'] as const;
const BOUNDS: readonly BoundName[] = [
  'minModRevision',
  'maxModRevision',
  'minCreateRevision',
  'maxCreateRevision',
];
const FILTERS = [{}, { noPuts: true }, { noDeletes: true }, { noPrevious: true }] as const;

type Draw = (random: Random) => Step;

/** Each kind of step, with its weight. */
const SHARES: readonly (readonly [share: number, draw: Draw])[] = [
  [330, drawPut],
  [260, drawRange],
  [90, drawDeleteRange],
  [250, (random) => drawTxn(random, 0)],
  [3, drawLargeTxn],
  [15, (random) => ({ do: 'grantLease', lease: drawLease(random), ttlSeconds: drawTtl(random) })],
  [7, (random) => ({ do: 'revokeLease', lease: drawLease(random) })],
  [13, (random) => ({ do: 'keepAliveLease', lease: drawLease(random) })],
  [13, drawTimeToLive],
  [4, () => ({ do: 'leaseList' })],
  [5, (random) => ({ do: 'compact', back: random.below(60) - 1 })],
  [10, drawWatch],
  [3, () => ({ do: 'switchAuth' })],
  [20, drawAuth],
  [150, drawAs],
];

/** Draws a step by the weights in `SHARES`. */
export function drawStep(random: Random): Step {
  let at = random.below(SHARES.reduce((sum, [share]) => sum + share, 0));
  const row = SHARES.find(([share]) => (at -= share) < 0);
  if (row === undefined) throw new Error('The shares have no row for a draw below their sum');
  return row[1](random);
}

function drawAs(random: Random): Step {
  const user = random.pick(USERS);
  if (isRare(random, 30))
    return { do: 'as', user, step: { do: 'revokeLease', lease: drawLease(random) } };
  for (;;) {
    const draw = random.pick([drawPut, drawRange, drawDeleteRange, drawSmallTxn]);
    const step = draw(random);
    if (!hasEmptyRange(step)) return { do: 'as', user, step };
  }
}

/** A transaction small enough that a user's permissions may cover it. */
function drawSmallTxn(random: Random): TxnStep {
  const success = [drawPut(random)];
  const failure = [drawRange(random)];
  const compare = isRare(random, 2) ? [] : [drawCompare(random)];
  return isRare(random, 6) ? drawTxn(random, 0) : { do: 'txn', compare, success, failure };
}

function drawPut(random: Random): OperationStep {
  const keepsValue = isRare(random, 20);
  return {
    do: 'put',
    key: drawKey(random),
    // A value with `ignoreValue`, or a lease with `ignoreLease`, is rejected.
    value: keepsValue && !isRare(random, 5) ? '' : random.pick(VALUES),
    lease: isRare(random, 6) ? drawLease(random) : 0,
    withPrevious: isRare(random, 2),
    ...(keepsValue && { ignoreValue: true }),
    ...(isRare(random, 20) && { ignoreLease: true }),
  };
}

function drawDeleteRange(random: Random): OperationStep {
  return { do: 'deleteRange', keys: drawKeys(random), withPrevious: isRare(random, 2) };
}

function drawRange(random: Random): Extract<OperationStep, { readonly do: 'range' }> {
  return {
    do: 'range',
    keys: drawKeys(random),
    ...(isRare(random, 2) && { back: random.below(40) - 1 }),
    limit: isRare(random, 2) ? random.below(6) : 0,
    keysOnly: isRare(random, 4),
    countOnly: isRare(random, 6),
    ...(isRare(random, 3) && { selection: drawSelection(random) }),
  };
}

function drawSelection(random: Random): SelectionStep {
  const bounds: Partial<Record<BoundName, number>> = {};
  while (isRare(random, 3)) bounds[random.pick(BOUNDS)] = random.below(60);
  return {
    ...(!isRare(random, 3) && { sortBy: random.pick(SORT_TARGETS) }),
    ...(!isRare(random, 3) && { order: random.pick(ORDERS) }),
    bounds,
  };
}

function drawTxn(random: Random, depth: number): TxnStep {
  const draw = (): OperationStep => {
    const kind = random.below(depth < 2 ? 10 : 9);
    if (kind === 9) return drawTxn(random, depth + 1);
    if (kind < 4) return drawPut(random);
    return kind < 8 ? drawRange(random) : drawDeleteRange(random);
  };
  const branch = (): OperationStep[] => Array.from({ length: random.below(5) }, draw);
  const compare = Array.from({ length: random.below(3) }, () => drawCompare(random));
  return { do: 'txn', compare, success: branch(), failure: branch() };
}

/** Contains only reads, so that only the number of operations can get it rejected. */
function drawLargeTxn(random: Random): TxnStep {
  const reads = (count: number): OperationStep[] =>
    Array.from({ length: count }, () => ({
      ...drawRange(random),
      keys: drawSome(random),
      back: 0,
    }));
  // Of two sibling transactions, only the larger counts toward the enclosing one's limit.
  const sizes = [1 + random.below(30), 1 + random.below(30)];
  const nested = sizes.map((size): TxnStep => ({
    do: 'txn',
    compare: [],
    success: reads(size),
    failure: [],
  }));
  const length = random.pick(ABOUT_TOO_MANY_OPERATIONS) - Math.max(...sizes);
  const success = [...reads(length - nested.length), ...nested];
  return { do: 'txn', compare: [], success, failure: [] };
}

function drawWatch(random: Random): Step {
  const back = isRare(random, 3) ? {} : { back: random.below(100) - 2 };
  return { do: 'watch', keys: drawSome(random), ...back, filter: random.pick(FILTERS) };
}

function drawCompare(random: Random): CompareStep {
  const common = { keys: drawKeys(random), operator: random.pick(OPERATORS) };
  const target = random.pick(TARGETS);
  if (target === 'value') return { ...common, target, value: random.pick(VALUES) };
  if (target === 'leaseId') return { ...common, target, lease: random.below(LEASES) };
  return { ...common, target, offset: isRare(random, 3) ? random.below(3) - 1 : 0 };
}

/** Mostly one key; else a range, sometimes one that ends before it begins. */
function drawKeys(random: Random): KeysStep {
  const from = drawKey(random);
  if (isRare(random, 2)) return { from };
  return { from, to: isRare(random, 4) ? '' : drawRangeEnd(random) };
}

/** Like {@link drawKeys}, but never an empty range. */
function drawSome(random: Random): KeysStep {
  for (;;) {
    const keys = drawKeys(random);
    const isEmpty = keys.to !== undefined && keys.to !== '' && keys.to <= keys.from;
    if (keys.from !== '' && !isEmpty) return keys;
  }
}

/** Avoids the range end `\0`, which etcd reads as unbounded; steps use '' for that. */
function drawRangeEnd(random: Random): string {
  const key = drawKey(random);
  return key === '\0' ? 'b' : key;
}

function drawKey(random: Random): string {
  if (isRare(random, 200)) return '';
  const length = random.pick([1, 1, 2, 3]);
  return Array.from({ length }, () => random.pick(LETTERS)).join('');
}

function drawLease(random: Random): number {
  return 1 + random.below(LEASES - 1);
}

function drawTimeToLive(random: Random): Step {
  return { do: 'leaseTimeToLive', lease: drawLease(random), withKeys: isRare(random, 2) };
}

/**
 * Draws a TTL that outlasts the run, or one above the maximum. TTLs are far apart, so that both
 * stores order them alike, and halfway between thousands, for `shownLease`.
 */
function drawTtl(random: Random): number {
  return isRare(random, 20) ? 9_000_000_001 : 100_500 + 1_000 * random.below(10);
}

/** True with probability 1/`n`. */
function isRare(random: Random, n: number): boolean {
  return random.below(n) === 0;
}
