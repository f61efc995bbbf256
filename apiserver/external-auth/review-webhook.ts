/**
 * Sends TokenReviews or SubjectAccessReviews to a webhook (K95). Identical reviews share one call,
 * responses are cached, and failures are not.
 */
import { LRUCache } from '../../base/bundled/lru-cache';
import { delay, type Cancel } from '../../base/ports/clock';
import { ConfigError, ConfigField } from '../machinery/config-field';
import type { JsonObject } from '../machinery/object';
import { isApiError } from '../machinery/status';
import { WebhookError, type Target } from '../webhook';
import type { CallParts } from './issuer-keys';

/** Where a webhook is, and which version of its review it takes. */
export interface ReviewWebhookOptions extends CallParts {
  /** Called for each attempt, because credentials may be renewed. */
  readonly target: () => Target;
  readonly version: 'v1' | 'v1beta1';
  /** Aborts when the server closes. */
  readonly signal: AbortSignal;
}

export interface ReviewKind<T> {
  readonly group: string;
  readonly kind: string;
  /** Sent with the request, for a webhook that fills it in and returns the review. */
  readonly emptyStatus: JsonObject;
  /** Throws a `ConfigError` for a field of the wrong type. */
  readonly read: (status: ConfigField) => T;
  readonly ttlMs: (result: T) => number;
}

/** What a webhook said, or why it said nothing usable. */
export type ReviewOutcome<T> = { readonly result: T } | { readonly failure: string };

const LIMITS = { timeoutSeconds: 30, responseBytesMax: 1024 * 1024 };
/** Kubernetes' backoff, and the statuses that it applies to. */
const RETRY_DELAYS_MS = [500, 750, 1125, 1688];
const TRANSIENT_STATUSES: readonly unknown[] = [429, 500, 504];
/** Each call holds a connection, and anyone can cause one with a made-up token. */
const CALLS_MAX = 500;
/** Replaces `CALLS_MAX` under flow control, whose own limits are fair and so must apply first. */
const CONTROLLED_CALLS_MAX = 1_200;
const CACHE_LIMITS = { max: 8_192, maxSize: 16 * 1024 * 1024 };

/** The client of one webhook. */
export class ReviewWebhook<T> {
  readonly #options: ReviewWebhookOptions;
  readonly #kind: ReviewKind<T>;
  readonly #calls = new Map<string, Promise<ReviewOutcome<T>>>();
  readonly #cache = new LRUCache<string, { result: T; untilMs: number }>({
    ...CACHE_LIMITS,
    sizeCalculation: (_, key) => key.length,
  });

  constructor(options: ReviewWebhookOptions, kind: ReviewKind<T>) {
    this.#options = options;
    this.#kind = kind;
  }

  /** `beginWait` runs unless the response is cached, and its result when the wait ends. */
  async review(spec: JsonObject, beginWait?: () => Cancel): Promise<ReviewOutcome<T>> {
    const key = JSON.stringify(spec);
    const known = this.#cache.get(key);
    if (known !== undefined && this.#options.clock.monotonicMs() < known.untilMs) return known;
    let call = this.#calls.get(key);
    const callsMax = beginWait === undefined ? CALLS_MAX : CONTROLLED_CALLS_MAX;
    if (call === undefined && this.#calls.size >= callsMax) {
      return { failure: 'too many calls wait for the webhook' };
    }
    const endWait = beginWait?.();
    if (call === undefined) {
      call = this.#call(key, spec).finally(() => this.#calls.delete(key));
      this.#calls.set(key, call);
    }
    return call.finally(endWait);
  }

  async #call(key: string, spec: JsonObject): Promise<ReviewOutcome<T>> {
    const { clock, signal, version } = this.#options;
    const { group, kind, emptyStatus, read, ttlMs } = this.#kind;
    try {
      const type = { kind, apiVersion: `${group}/${version}` };
      const response = await this.#post({ ...type, metadata: {}, spec, status: emptyStatus });
      checkType(response, type);
      const result = read(new ConfigField('status', response['status']));
      this.#cache.set(key, { result, untilMs: clock.monotonicMs() + ttlMs(result) });
      return { result };
    } catch (error) {
      const isExpected = error instanceof WebhookError || error instanceof ConfigError;
      if (!isExpected && !isApiError(error) && !signal.aborted) throw error;
      return { failure: (error as Error).message };
    }
  }

  async #post(body: JsonObject): Promise<JsonObject> {
    const { client, clock, target, signal } = this.#options;
    for (let attempt = 0; ; attempt++) {
      try {
        return await client.send(target(), { ...LIMITS, body });
      } catch (error) {
        const delayMs = RETRY_DELAYS_MS[attempt];
        if (delayMs === undefined || !isTransient(error)) throw error;
        await delay(clock, delayMs, signal);
      }
    }
  }
}

/** As in Kubernetes, a response may leave out its kind and version, but not name others. */
function checkType(response: JsonObject, type: Readonly<Record<string, string>>): void {
  for (const [name, wanted] of Object.entries(type)) {
    const given = new ConfigField(name, response[name]).optionalText();
    if (given === '' || given === wanted) continue;
    throw new WebhookError(`the webhook responded with ${name} "${given}" instead of "${wanted}"`);
  }
}

function isTransient(error: unknown): boolean {
  if (!(error instanceof WebhookError)) return false;
  return TRANSIENT_STATUSES.includes(error.statusCode) || /connection reset/.test(error.message);
}
