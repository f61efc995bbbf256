/** Checks the options of typed values. */
import {
  BOOLEAN,
  checkFields,
  FUNCTION,
  isOptions,
  type Rule,
} from '../../../base/arguments/check-fields';
import { keyAfter, prefixRangeEnd, utf8 } from '../../../base/encoding/bytes';
import { overlapping } from '../../key-range';
import type { KeyRange } from '../../kv';
import { STORE_LIMITS } from '../../limits';
import { ID, INTEGER, REQUEST_RULES } from '../options';
import { toCompare } from '../txn';
import { TEXT } from './format';
import type { EntryQuery, ExpiryOptions, FollowOptions, TransactionOptions } from './contract';

/** Leaves room to round a TTL up to its slot. */
const TTL_SECONDS_MAX = STORE_LIMITS.leaseTtlSecondsMax / 2;

const COUNT: Rule = {
  expected: 'an integer that is not negative',
  accepts: (value) => INTEGER.accepts(value) && Number(value) >= 0,
};

export const VIEW_RULES = {
  schema: {
    expected: 'a Standard Schema',
    accepts: (value) => FUNCTION.accepts(fieldOf(fieldOf(value, '~standard'), 'validate')),
  },
  codec: {
    expected: 'an object with the functions encode and decode',
    accepts: (value) =>
      ['encode', 'decode'].every((name) => FUNCTION.accepts(fieldOf(value, name))),
  },
  onInvalid: FUNCTION,
} satisfies Record<string, Rule>;

export const TRANSACTION_RULES = {
  ...REQUEST_RULES,
  fence: { expected: 'the fence of a lock', accepts: isOptions },
};

export const EXPIRY_RULES = {
  ttlSeconds: {
    expected: `a positive number up to ${TTL_SECONDS_MAX}`,
    accepts: (value) => typeof value === 'number' && value > 0 && value <= TTL_SECONDS_MAX,
  },
  leaseId: ID,
  keepTtl: BOOLEAN,
} satisfies Record<string, Rule>;

export const SET_RULES = { ...EXPIRY_RULES, ...TRANSACTION_RULES };

export const FOLLOW_RULES = { key: TEXT, prefix: TEXT, ...REQUEST_RULES };

export const WATCH_RULES = { ...FOLLOW_RULES, startRevision: COUNT };

export const QUERY_RULES = {
  prefix: TEXT,
  start: TEXT,
  end: TEXT,
  after: TEXT,
  reverse: BOOLEAN,
  limit: COUNT,
  ...REQUEST_RULES,
};

/** Checks the options of a write, and returns its expiry. */
export function toExpiry<Options extends ExpiryOptions>(
  caller: string,
  options: Options,
  rules: Readonly<Record<keyof Options, Rule>>,
): ExpiryOptions {
  checkFields(caller, options, rules);
  const { ttlSeconds, leaseId, keepTtl } = options;
  if (ttlSeconds === undefined || leaseId === undefined) return { ttlSeconds, leaseId, keepTtl };
  throw new TypeError(`${caller}: pass either "ttlSeconds" or "leaseId"`);
}

/** Copies checked options, which every attempt reads again. The caller may reuse its own. */
export function toAttemptOptions({ signal, fence }: TransactionOptions): TransactionOptions {
  return { ...(signal && { signal }), fence: fence && toCompare('fence', fence) };
}

/** The keys of the view at `base` within the bounds of a query; undefined if there are none. */
export function queriedRange(base: string, query: EntryQuery): KeyRange | undefined {
  const { prefix = '', start = '', end } = query;
  const bounds = { start: utf8(base + start), end: end === undefined ? end : utf8(base + end) };
  return overlapping([rangeOfPrefix(base + prefix)], bounds)[0];
}

/** The keys of the view at `base` that a feed follows. */
export function followedRange(caller: string, base: string, options: FollowOptions): KeyRange {
  const { key, prefix } = options;
  if (key === undefined) return rangeOfPrefix(base + (prefix ?? ''));
  if (prefix !== undefined) throw new TypeError(`${caller}: pass either "key" or "prefix"`);
  const start = utf8(base + key);
  return { start, end: keyAfter(start) };
}

function rangeOfPrefix(prefix: string): KeyRange {
  const start = utf8(prefix);
  return { start, end: prefixRangeEnd(start) };
}

/** Also of a function, which a schema may be. */
function fieldOf(owner: unknown, name: string): unknown {
  return Reflect.get(Object(owner) as object, name);
}
