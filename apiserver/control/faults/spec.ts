/** Faults as users write them, and their validation. docs/faults.md describes each action. */
import { stringifyJson } from '../../machinery/json';
import type { Json, JsonObject } from '../../machinery/object';
import { badRequest } from '../../machinery/status';
import { WRITE_VERBS, type RequestMatch } from '../match';
import { oneOf } from '../query';

/** Which of the matching requests a fault fires on; all of them by default. */
export interface FaultSchedule {
  /** Fire at most this many times. */
  readonly times?: number;
  /** Let this many matching requests pass first. */
  readonly after?: number;
  /** From 0 to 1. */
  readonly probability?: number;
  /** Determines the draws for `probability` and `jitterMs`; 0 by default. */
  readonly seed?: number | string;
}

/** `ms`, plus a seeded random amount of up to `jitterMs`. */
interface Duration {
  readonly ms: number;
  readonly jitterMs?: number;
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
    | ErrorAction
    | { readonly action: 'connection-reset' | 'commit-then-timeout' | 'hold' | 'compact' }
    | ({ readonly action: 'delay' | 'unreachable' | 'watch-lag' } & Duration)
    | ({ readonly action: 'watch-close' | 'watch-expire' | 'watch-silence' } & Partial<Duration>)
    | { readonly action: 'stale-read'; readonly revisions?: number }
  );

/** A mix of what a real cluster may do. `probability` is roughly the share of failed writes. */
export interface ChaosSpec extends Pick<FaultSchedule, 'probability' | 'seed'> {
  readonly action: 'chaos';
}

/** A fault to inject. */
export type FaultSpec = (RuleSpec | ChaosSpec) & { readonly match?: RequestMatch };

interface OptionType {
  readonly expected: string;
  readonly accepts: (value: Json | undefined) => boolean;
}

function integer(min: number, max = 2 ** 31 - 1): OptionType {
  return {
    expected: `an integer from ${min} to ${max}`,
    accepts: (value) => Number.isInteger(value) && Number(value) >= min && Number(value) <= max,
  };
}

const TEXT: OptionType = { expected: 'a string', accepts: (value) => typeof value === 'string' };

const OPTIONS = {
  times: integer(1),
  after: integer(0),
  probability: {
    expected: 'a number from 0 to 1',
    accepts: (value) => typeof value === 'number' && value >= 0 && value <= 1,
  },
  seed: {
    expected: 'a number or a string',
    accepts: (value) => typeof value === 'number' || typeof value === 'string',
  },
  code: integer(400, 599),
  reason: TEXT,
  message: TEXT,
  retryAfterSeconds: integer(0),
  ms: integer(0),
  jitterMs: integer(0),
  revisions: integer(1),
} satisfies Record<string, OptionType>;

/** The fields of a fault besides `action` and `match`. */
export const FAULT_OPTIONS: readonly string[] = Object.keys(OPTIONS);

interface ActionType {
  readonly options: readonly (keyof typeof OPTIONS)[];
  readonly required?: keyof typeof OPTIONS;
  /** The verbs it can affect; all by default. */
  readonly verbs?: readonly string[];
}

const SCHEDULE = ['times', 'after', 'probability', 'seed'] as const;
const TIMED = ['ms', 'jitterMs', ...SCHEDULE] as const;

const ACTIONS: Readonly<Record<FaultSpec['action'], ActionType>> = {
  error: {
    options: ['code', 'reason', 'message', 'retryAfterSeconds', ...SCHEDULE],
    required: 'code',
  },
  delay: { options: TIMED, required: 'ms' },
  'connection-reset': { options: SCHEDULE },
  'commit-then-timeout': { options: SCHEDULE, verbs: WRITE_VERBS },
  hold: { options: SCHEDULE },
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
  const action = oneOf('action', body['action'], Object.keys(ACTIONS) as FaultSpec['action'][]);
  const { options, required, verbs = matchedVerbs } = ACTIONS[action];
  for (const [key, value] of Object.entries(body)) {
    if (key === 'action') continue;
    const name = oneOf(`${action} option`, key, ['match', ...options] as const);
    if (name === 'match' || OPTIONS[name].accepts(value)) continue;
    throw badRequest(
      `${name} must be ${OPTIONS[name].expected}, got ${stringifyJson(value ?? null)}`,
    );
  }
  if (required !== undefined && body[required] === undefined) {
    throw badRequest(`action "${action}" requires the option "${required}"`);
  }
  if (body['jitterMs'] !== undefined && body['ms'] === undefined) {
    throw badRequest('jitterMs requires the option "ms"');
  }
  const unaffected = matchedVerbs.find((verb) => !verbs.includes(verb));
  if (unaffected !== undefined) {
    throw badRequest(`action "${action}" applies to ${verbs.join(', ')}, not to ${unaffected}`);
  }
  return body as unknown as FaultSpec;
}

/** Whether a rule says which of the matching requests it fires on. */
export function hasSchedule({ times, after, probability }: FaultSchedule): boolean {
  return (times ?? after ?? probability) !== undefined;
}
