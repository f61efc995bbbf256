/**
 * The most recent requests of one API server. An entry is stored as one JSON string: an object
 * would keep the request's URL and body alive through substrings, and burden the garbage collector.
 */
import type { Clock } from '../../../base/ports/clock';
import type { RequestContext } from '../../http';
import { subjectOf, type RequestSubject } from '../subject';
import { CONNECTION_RESET, failureOf, type Failure } from './failure';

/** A completed request. The fields of {@link Failure} are present if it failed. */
export interface LoggedRequest extends RequestSubject, Partial<Failure> {
  /** Increases by one per entry, and is never reused by this server process. */
  readonly id: number;
  /** When the response started, in milliseconds since 1970. */
  readonly timeMs: number;
  /** Until the response started. */
  readonly latencyMs: number;
  /** The HTTP status code; 0 if a fault reset the connection. */
  readonly status: number;
  /** As the query asked for it. */
  readonly resourceVersion?: string | undefined;
  readonly servedFrom?: 'cache' | 'store' | undefined;
  /** The authenticated user, if that impersonated `user`. */
  readonly impersonator?: string | undefined;
  /** The ids of the faults that fired on it. */
  readonly faults?: readonly string[] | undefined;
}

/** A part of the log, oldest first. */
export interface RequestPage {
  readonly items: readonly LoggedRequest[];
  /** Pass this as `after` to get only newer entries. */
  readonly cursor: number;
  /** How many of the entries asked for have been overwritten. */
  readonly dropped: number;
}

/** About 1.5 MB with typical entries. */
export const REQUEST_LOG_ENTRIES_MAX = 5000;
const ENTRY_LENGTH_MAX = 2048;

/** A ring of entries. */
export class RequestLog {
  readonly #clock: Clock;
  #entries: string[] = [];
  #lastId = 0;
  /** The last id before the log was cleared. */
  #baseId = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(context: RequestContext, status: number, latencyMs: number): void {
    const { record, request } = context;
    const failure = failureOf(context, status);
    const outcome = {
      timeMs: this.#clock.wallMs(),
      latencyMs: Math.round(latencyMs * 100) / 100,
      status: failure?.reason === CONNECTION_RESET ? 0 : status,
      resourceVersion: request.query.get('resourceVersion') ?? undefined,
      servedFrom: record.servedFrom,
      impersonator: record.impersonatedUser && record.user?.name,
      faults: record.faults,
    };
    this.#entries[this.#slotOf(++this.#lastId)] = encode([subjectOf(context), outcome, failure]);
  }

  /** The retained entries whose id is above `after`. */
  read(after = 0): RequestPage {
    // A cursor from the future is from before a restart.
    const wanted = Math.max(after > this.#lastId ? 0 : after, this.#baseId);
    const start = Math.max(wanted, this.#lastId - REQUEST_LOG_ENTRIES_MAX);
    const items: LoggedRequest[] = [];
    for (let id = start + 1; id <= this.#lastId; id++) {
      const parts = JSON.parse(this.#entries[this.#slotOf(id)] as string) as object[];
      items.push(Object.assign({ id }, ...parts) as LoggedRequest);
    }
    return { items, cursor: this.#lastId, dropped: start - wanted };
  }

  clear(): void {
    this.#entries = [];
    this.#baseId = this.#lastId;
  }

  #slotOf(id: number): number {
    return (id - this.#baseId - 1) % REQUEST_LOG_ENTRIES_MAX;
  }
}

/** Clients choose most of the strings, so those of an oversized entry are truncated. */
function encode(parts: readonly unknown[]): string {
  const whole = JSON.stringify(parts);
  if (whole.length <= ENTRY_LENGTH_MAX) return whole;
  return JSON.stringify(parts, (key, value: unknown) => {
    const lengthMax = key === 'message' ? 1024 : 256;
    const isLong = typeof value === 'string' && value.length > lengthMax;
    return isLong ? `${value.slice(0, lengthMax)}...` : value;
  });
}
