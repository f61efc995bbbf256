/**
 * Faults as users write them, and their validation. docs/kubernetes/faults.md describes each
 * action.
 */
import {
  DURATION_TYPES,
  integerOption,
  SCHEDULE,
  SCHEDULE_TYPES,
  TIMED,
  type ActionOptions,
  type OptionType,
} from '../../../base/faults/options';
import type { Duration, FaultSchedule } from '../../../base/faults/schedule';
import type { JsonObject } from '../../machinery/object';
import { badRequest } from '../../machinery/status';
import { checkOptions } from '../action-options';
import { WRITE_VERBS, type RequestMatch } from '../match';
import { oneOf } from '../query';

/** Limits a fault to writes that have passed admission and validation, and change their object. */
export interface WriteSelection {
  /** The fields that must all change, such as `status.phase`; `true` for any change. */
  readonly changes?: true | readonly string[];
}

/** Responds with a Status instead of serving the request. */
export interface ErrorAction {
  readonly action: 'error';
  readonly code: number;
  readonly reason?: string;
  readonly message?: string;
  /** 1 by default for a 429. */
  readonly retryAfterSeconds?: number;
}

/** One action with its options and schedule. */
export type RuleSpec = FaultSchedule &
  (
    | (ErrorAction & WriteSelection)
    | ({ readonly action: 'connection-reset' | 'hold' | 'conflict' } & WriteSelection)
    | ({ readonly action: 'commit-then-timeout' | 'commit-then-hold' } & WriteSelection)
    | ({ readonly action: 'delay' } & Duration & WriteSelection)
    | { readonly action: 'compact' }
    | ({ readonly action: 'unreachable' | 'watch-lag' } & Duration)
    | ({ readonly action: 'watch-close' | 'watch-expire' | 'watch-silence' } & Partial<Duration>)
    | { readonly action: 'stale-read'; readonly revisions?: number }
  );

/** A mix of what a real cluster may do. `probability` is roughly the share of failed writes. */
export interface ChaosSpec extends Pick<FaultSchedule, 'probability' | 'seed'> {
  readonly action: 'chaos';
}

/** A fault to inject. */
export type FaultSpec = (RuleSpec | ChaosSpec) & { readonly match?: RequestMatch };

const TEXT: OptionType = { expected: 'a string', accepts: (value) => typeof value === 'string' };

/** The values that each option takes. */
export const FAULT_OPTION_TYPES = {
  ...SCHEDULE_TYPES,
  changes: {
    expected: 'true or a non-empty list of fields',
    accepts: (value) =>
      value === true ||
      (Array.isArray(value) && value.length > 0 && value.every((each) => TEXT.accepts(each))),
  },
  code: integerOption(400, 599),
  reason: TEXT,
  message: TEXT,
  retryAfterSeconds: integerOption(0),
  ...DURATION_TYPES,
  revisions: integerOption(1),
} satisfies Record<string, OptionType>;

/** The fields of a fault besides `action` and `match`. */
export const FAULT_OPTIONS: readonly string[] = Object.keys(FAULT_OPTION_TYPES);

interface ActionType extends ActionOptions<keyof typeof FAULT_OPTION_TYPES> {
  /** The verbs it can affect; all by default. */
  readonly verbs?: readonly string[];
}

const SELECTIVE = ['changes', ...SCHEDULE] as const;
const EDIT_VERBS = WRITE_VERBS.filter((verb) => verb !== 'create');

/** The options that each action takes, and the verbs that it affects. */
export const FAULT_ACTIONS: Readonly<Record<FaultSpec['action'], ActionType>> = {
  error: {
    options: ['code', 'reason', 'message', 'retryAfterSeconds', ...SELECTIVE],
    required: 'code',
  },
  delay: { options: ['changes', ...TIMED], required: 'ms' },
  'connection-reset': { options: SELECTIVE },
  'commit-then-timeout': { options: SELECTIVE, verbs: WRITE_VERBS },
  'commit-then-hold': { options: SELECTIVE, verbs: WRITE_VERBS },
  hold: { options: SELECTIVE },
  conflict: { options: SELECTIVE, verbs: EDIT_VERBS },
  'watch-close': { options: TIMED, verbs: ['watch'] },
  'watch-expire': { options: TIMED, verbs: ['watch'] },
  'watch-silence': { options: TIMED, verbs: ['watch'] },
  'watch-lag': { options: TIMED, required: 'ms', verbs: ['watch'] },
  'stale-read': { options: ['revisions', ...SCHEDULE], verbs: ['get', 'list'] },
  compact: { options: SCHEDULE },
  unreachable: { options: TIMED, required: 'ms' },
  chaos: { options: ['probability', 'seed'] },
};

/** Validates a fault whose `match`, with these verbs, is already checked. Throws a 400. */
export function parseFaultSpec(body: JsonObject, matchedVerbs: readonly string[] = []): FaultSpec {
  const action = oneOf(
    'action',
    body['action'],
    Object.keys(FAULT_ACTIONS) as FaultSpec['action'][],
  );
  const usualVerbs: readonly string[] = 'changes' in body ? WRITE_VERBS : matchedVerbs;
  const { verbs = usualVerbs } = FAULT_ACTIONS[action];
  checkOptions(body, { action, ...FAULT_ACTIONS[action] }, FAULT_OPTION_TYPES);
  const unaffected = matchedVerbs.find((verb) => !verbs.includes(verb));
  if (unaffected !== undefined) {
    const subject = verbs === usualVerbs ? 'option "changes"' : `action "${action}"`;
    throw badRequest(`${subject} applies to ${verbs.join(', ')}, not to ${unaffected}`);
  }
  return body as unknown as FaultSpec;
}
