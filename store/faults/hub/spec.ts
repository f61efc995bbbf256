/** Validates the store's faults and the filters of its request log. A mistake is a `TypeError`. */
import { isOptions, show } from '../../../base/arguments/check-fields';
import { prefixRangeEnd, utf8 } from '../../../base/encoding/bytes';
import {
  DURATION_TYPES,
  matchesPattern,
  OptionChecks,
  SCHEDULE,
  SCHEDULE_TYPES,
  TIMED,
  type ActionOptions,
  type OptionType,
} from '../../../base/faults/options';
import { overlapping } from '../../key-range';
import type { KeyRange } from '../../kv';
import { INJECTED_CODES, type StoreFaultSpec } from '../contract';
import type { Subject } from '../subject';

const CHANGES = ['put', 'delete', 'txn', 'write', 'grant', 'revoke'];
const REQUESTS = ['get', 'list', 'read', ...CHANGES, 'keep-alive'];
const OF_LEASES = ['grant', 'keep-alive', 'revoke'];

/** The fields of `match`. */
export const STORE_MATCH_FIELDS = ['operation', 'prefix', 'client'] as const;

/** What `match.operation` takes. */
const STORE_OPERATIONS: readonly string[] = [...REQUESTS, 'watch'];

/** The values that each option takes. */
export const STORE_OPTION_TYPES = {
  ...SCHEDULE_TYPES,
  ...DURATION_TYPES,
  code: {
    expected: `one of ${INJECTED_CODES.join(', ')}`,
    accepts: (value) => INJECTED_CODES.some((code) => code === value),
  },
  dropAbandoned: { expected: 'true or false', accepts: (value) => typeof value === 'boolean' },
} satisfies Record<string, OptionType>;

interface ActionType extends ActionOptions<keyof typeof STORE_OPTION_TYPES> {
  /** The operations it can affect; all by default. */
  readonly operations?: readonly string[];
}

/** The options that each action takes, and the operations that it affects. */
export const STORE_ACTIONS: Readonly<Record<StoreFaultSpec['action'], ActionType>> = {
  hold: { options: ['dropAbandoned', ...SCHEDULE] },
  delay: { options: ['dropAbandoned', ...TIMED], required: 'ms' },
  error: { options: ['code', ...SCHEDULE], operations: REQUESTS },
  timeout: { options: SCHEDULE, operations: REQUESTS },
  'commit-then-timeout': { options: SCHEDULE, operations: CHANGES },
  'commit-then-hold': { options: SCHEDULE, operations: CHANGES },
  'watch-close': { options: TIMED, operations: ['watch'] },
  'watch-silence': { options: TIMED, operations: ['watch'] },
  'watch-expire': { options: TIMED, operations: ['watch'] },
  compact: { options: SCHEDULE },
  'expire-lease': { options: SCHEDULE },
};

const CHECKS = new OptionChecks((message) => new TypeError(message), show);

/** A validated `StoreMatch`. Each field is undefined if anything matches. */
export class Matcher {
  readonly operations: readonly string[] | undefined;
  readonly clients: readonly string[] | undefined;
  readonly ranges: readonly KeyRange[] | undefined;

  constructor(match: unknown = {}) {
    if (!isOptions(match)) throw new TypeError(`match must be an object, got ${show(match)}`);
    const values: Partial<Record<(typeof STORE_MATCH_FIELDS)[number], string[]>> = {};
    for (const [name, value] of Object.entries(match)) {
      const field = CHECKS.oneOf('match option', name, STORE_MATCH_FIELDS);
      values[field] = CHECKS.matchValues(field, value);
    }
    for (const each of values.operation ?? []) CHECKS.oneOf('operation', each, STORE_OPERATIONS);
    CHECKS.patterns(values.client ?? []);
    this.operations = values.operation;
    this.clients = values.client;
    this.ranges = values.prefix?.map(utf8).map((start) => ({ start, end: prefixRangeEnd(start) }));
  }

  matches({ client, operation, access, ranges }: Subject): boolean {
    const isNamed = (wanted: KeyRange): boolean =>
      ranges.some((range) => overlapping([range], wanted).length > 0);
    return (
      (this.operations?.some((each) => each === operation || each === access) ?? true) &&
      matchesPattern(this.clients, client) &&
      (this.ranges?.some(isNamed) ?? true)
    );
  }
}

/** Returns a copy without the options that are undefined, and its matcher. */
export function parseSpec(given: object): { spec: StoreFaultSpec; matcher: Matcher } {
  const body = Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined));
  const names = Object.keys(STORE_ACTIONS) as StoreFaultSpec['action'][];
  const action = CHECKS.oneOf('action', body['action'], names);
  CHECKS.options(body, { action, ...STORE_ACTIONS[action] }, STORE_OPTION_TYPES);
  const matcher = new Matcher(body['match']);
  const { operations = STORE_OPERATIONS } = STORE_ACTIONS[action];
  const unaffected = matcher.operations?.find((each) => !operations.includes(each));
  if (unaffected !== undefined) {
    const message = `action "${action}" applies to ${operations.join(', ')}, not to ${unaffected}`;
    throw new TypeError(message);
  }
  const keyless = matcher.operations?.find((each) => OF_LEASES.includes(each));
  if (keyless !== undefined && matcher.ranges !== undefined) {
    throw new TypeError(`a ${keyless} names no key, so no prefix matches it: select it by client`);
  }
  return { spec: structuredClone(body) as unknown as StoreFaultSpec, matcher };
}
