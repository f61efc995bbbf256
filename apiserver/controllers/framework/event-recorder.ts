/**
 * Writes Events in the background (k8s: client-go's record package). A repeated Event raises the
 * count of the first, and so do many similar ones. Events are best effort: one that exceeds a limit
 * or is rejected is dropped.
 */
import { LRUCache } from '../../../base/bundled/lru-cache';
import type { Clock } from '../../../base/ports/clock';
import type { Random } from '../../../base/ports/random';
import { isApiError } from '../../machinery/status';
import { formatTime } from '../../machinery/time';
import type { Client } from './client';
import type { Event } from './generated/objects';
import { EVENTS, type Draft, type StoredObject } from './kinds';
import { SimilarEvents } from './similar-events';
import { WorkQueue, type WorkQueueOptions } from './work-queue';

/** Where in the object, and on which Node, something happened. */
export interface EventDetails {
  readonly fieldPath?: string | undefined;
  readonly host?: string | undefined;
  /** What the component did, for programs to read. */
  readonly action?: string | undefined;
}

/** Records the Events of one component. */
export interface EventRecorder {
  normal(object: StoredObject, reason: string, message: string, details?: EventDetails): void;
  warning(object: StoredObject, reason: string, message: string, details?: EventDetails): void;
}

const WORKERS = 16;
const PENDING_MAX = 10_000;
const REMEMBERED_MAX = 4096;
/** Upstream's limit for one object, source and type: a burst, then one Event per period. */
const BURST = 25;
const REFILL_MS = 5 * 60_000;
/** Leaves room for the suffix in a name of 253 characters. */
const NAME_PREFIX_LENGTH_MAX = 230;

/** An Event and its repetitions. */
interface Series {
  readonly client: Client;
  readonly first: Draft<Event>;
  message: string;
  action?: string | undefined;
  count: number;
  lastMs: number;
  isStored: boolean;
}

/** The Events of all controllers in one term. */
export class EventWriter {
  readonly #clock: Clock;
  readonly #queue: WorkQueue;
  readonly #series = new LRUCache<string, Series>({
    maxSize: REMEMBERED_MAX,
    sizeCalculation: () => 1,
  });
  /** When each object's allowance is complete again. */
  readonly #refilledMs = new LRUCache<string, number>({
    maxSize: REMEMBERED_MAX,
    sizeCalculation: () => 1,
  });
  readonly #similar = new SimilarEvents();
  readonly #pending = new Map<string, Series>();
  readonly #firstNanos: bigint;
  #lastNanos = 0n;

  constructor(
    parts: Pick<WorkQueueOptions, 'clock' | 'logger' | 'activity' | 'flow'>,
    random: Random,
  ) {
    this.#clock = parts.clock;
    // Two terms within one millisecond of simulated time must not choose the same names.
    this.#firstNanos = BigInt(random.below(500_000));
    this.#queue = new WorkQueue({ ...parts, workers: WORKERS, work: (key) => this.#write(key) });
  }

  /** A recorder that writes with this client. */
  recorder(client: Client, component: string): EventRecorder {
    const record =
      (type: string): EventRecorder['normal'] =>
      ({ apiVersion, kind, metadata }, reason, message, { fieldPath, host, action } = {}) => {
        const { namespace, name, uid, resourceVersion } = metadata;
        this.#record(client, {
          involvedObject: { kind, namespace, name, uid, apiVersion, resourceVersion, fieldPath },
          type,
          reason,
          message,
          ...(action !== undefined && { action }),
          source: { component, host },
          reportingComponent: component,
          reportingInstance: host ?? '',
        });
      };
    return { normal: record('Normal'), warning: record('Warning') };
  }

  /** Writes Events until the signal aborts. */
  run(signal: AbortSignal): Promise<void> {
    return this.#queue.run(signal);
  }

  #record(client: Client, event: Omit<Event, keyof StoredObject>): void {
    const { involvedObject, source, type, reason, message = '' } = event;
    const subject = [involvedObject.uid, source?.component, source?.host, type].join('\0');
    const group = [subject, reason].join('\0');
    const nowMs = this.#clock.wallMs();
    const isCombined = this.#similar.add(group, message, nowMs);
    const key = isCombined ? group : [group, involvedObject.fieldPath, message].join('\0');
    const series = this.#pending.get(key) ?? this.#series.get(key) ?? this.#begin(client, event);
    series.message = isCombined ? `(combined from similar events): ${message}` : message;
    // The action belongs to the latest message, and only an empty one overwrites an earlier one.
    series.action = event.action ?? (series.action && '');
    series.count++;
    series.lastMs = nowMs;
    this.#series.set(key, series);
    if (this.#pending.size >= PENDING_MAX || !this.#takeAllowance(subject, nowMs)) return;
    this.#pending.set(key, series);
    this.#queue.add(key);
  }

  /** Names end in the time, as upstream's do, so an object's Events are listed in order. */
  #begin(client: Client, event: Omit<Event, keyof StoredObject>): Series {
    const nowMs = this.#clock.wallMs();
    const nanos = BigInt(Math.floor(nowMs)) * 1_000_000n + this.#firstNanos;
    this.#lastNanos = nanos > this.#lastNanos ? nanos : this.#lastNanos + 1n;
    const { name = '', namespace = 'default' } = event.involvedObject;
    const prefix = name.slice(0, NAME_PREFIX_LENGTH_MAX);
    const metadata = { name: `${prefix}.${this.#lastNanos.toString(16)}`, namespace };
    const first = { ...event, metadata, firstTimestamp: formatTime(nowMs) };
    return { client, first, message: '', count: 0, lastMs: nowMs, isStored: false };
  }

  #takeAllowance(subject: string, nowMs: number): boolean {
    const refilledMs = Math.max(this.#refilledMs.get(subject) ?? nowMs, nowMs) + REFILL_MS;
    if (refilledMs > nowMs + BURST * REFILL_MS) return false;
    this.#refilledMs.set(subject, refilledMs);
    return true;
  }

  async #write(key: string): Promise<void> {
    const series = this.#pending.get(key);
    this.#pending.delete(key);
    if (series === undefined) return;
    const { client, first, message, action, count, lastMs } = series;
    const lastTimestamp = formatTime(lastMs);
    const repeated = { message, count, lastTimestamp, ...(action !== undefined && { action }) };
    try {
      if (!series.isStored || !(await patchIfStored(client, first, repeated))) {
        series.isStored = true;
        await client.create(EVENTS, { ...first, ...repeated });
      }
    } catch (error) {
      if (!isApiError(error)) throw error;
    }
  }
}

/** Events expire, so one that is repeated may be gone. */
async function patchIfStored(
  client: Client,
  event: Draft<Event>,
  changes: Pick<Event, 'message' | 'action' | 'count' | 'lastTimestamp'>,
): Promise<boolean> {
  try {
    await client.patch(EVENTS, event, changes);
    return true;
  } catch (error) {
    if (isApiError(error, 'NotFound')) return false;
    throw error;
  }
}
