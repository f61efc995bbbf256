/**
 * What a member observes of one request, on any protocol. The protocol's server begins and ends the
 * trace, and passes it to the store, which marks the stages and counts keys.
 *
 *   write: receive -> admission -> (election ->) consensus -> apply -> respond
 *   read:  receive -> readIndex -> (admission ->) read -> respond
 */
import type { RangeOrKey } from '../key-range';
import type { Txn, TxnResult } from '../kv';
import { showRange } from './key-names';

/** What a request waits for or does. `serve` is all the rest, such as checking a password. */
type Stage =
  | ('receive' | 'serve' | 'respond')
  | ('admission' | 'election' | 'consensus' | 'apply')
  | ('readIndex' | 'read');

const WORK_STAGES: ReadonlySet<Stage> = new Set(['apply', 'readIndex', 'read']);

/** The sender of a request. */
export interface Client {
  readonly address: string;
  /** The authenticated user, or else the common name of its certificate, or else empty. */
  user: string;
}

/** The option with which a call of the store is traced. */
export interface Traced {
  readonly trace?: RequestTrace | undefined;
}

/** Where a trace reports to. */
export interface TraceSink {
  /** In whole milliseconds, which V8 stores without an allocation. */
  nowMs(): number;
  /** Like `nowMs`, but the microtasks that are already queued share one reading of the clock. */
  batchMs(): number;
  ended(trace: RequestTrace, outcome: string, nowMs: number): void;
  streamed(trace: RequestTrace, bytes: number): void;
  deleted(trace: RequestTrace, keys: number, revision: number, what: RangeOrKey | string): void;
  readonly watches: Set<RequestTrace>;
}

/** A stage that has ended. A list of these is much cheaper than a table by stage. */
interface Lap {
  readonly stage: Stage;
  readonly ms: number;
  readonly before: Lap | undefined;
}

/** One request. */
export class RequestTrace {
  range: RangeOrKey | undefined;
  bytesIn = 0;
  bytesOut = 0;
  keysScanned = 0;
  /** The call may wait as long as it likes, as for a lock, so it is never slow. */
  isOpenEnded = false;
  durationMs = 0;
  /** The part of that in the stages `apply`, `readIndex` and `read`. */
  workMs = 0;
  readonly client: Client;
  readonly method: string;
  readonly #sink: TraceSink;
  #stage: Stage | undefined;
  #sinceMs: number;
  #lap: Lap | undefined;

  constructor(sink: TraceSink, client: Client, method: string, stage: Stage = 'serve') {
    this.#stage = stage;
    this.#sink = sink;
    this.client = client;
    this.method = method;
    this.#sinceMs = sink.nowMs();
  }

  /** Begins another request on this one's stream. */
  next(range?: RangeOrKey): RequestTrace {
    const trace = new RequestTrace(this.#sink, this.client, this.method);
    trace.range = range;
    return trace;
  }

  /** Ends the current stage. */
  enter(stage: Stage | undefined, atMs?: number): void {
    if (this.#stage === undefined || this.#stage === stage) return;
    const ms = Math.floor(atMs ?? this.#nowMs()) - this.#sinceMs;
    if (ms > 0) {
      this.#lap = { stage: this.#stage, ms, before: this.#lap };
      this.durationMs += ms;
      if (WORK_STAGES.has(this.#stage)) this.workMs += ms;
      this.#sinceMs += ms;
    }
    this.#stage = stage;
  }

  /** The time of each stage that took a millisecond or more, in their order. */
  stages(): Partial<Record<`${Stage}Ms`, number>> {
    const laps: Lap[] = [];
    const sums: Record<string, number> = {};
    for (let lap = this.#lap; lap !== undefined; lap = lap.before) laps.push(lap);
    for (const { stage, ms } of laps.reverse()) sums[`${stage}Ms`] = (sums[`${stage}Ms`] ?? 0) + ms;
    return sums;
  }

  /** Counts and logs the request, once. `outcome` is `ok` or an error, without client data. */
  end(outcome: string): void {
    if (this.#stage === undefined) return;
    const nowMs = this.#nowMs();
    this.enter(undefined, nowMs);
    this.#sink.ended(this, outcome, nowMs);
  }

  /** Ends the request, and counts a watch until {@link closeWatch}. */
  openWatch(): void {
    this.end('ok');
    this.#sink.watches.add(this);
  }

  /** `outcome` counts if the watch never opened. */
  closeWatch(outcome = 'cancelled'): void {
    this.end(outcome);
    this.#sink.watches.delete(this);
  }

  /** Counts the bytes of a watch or another stream that may last long. */
  streamed(bytes: number): void {
    this.#sink.streamed(this, bytes);
  }

  /** Reports deleted keys. It also works after the end, because a client may leave early. */
  deleted(keys: number, revision: number, what: RangeOrKey | string): void {
    this.keysScanned += keys;
    this.#sink.deleted(this, keys, revision, what);
  }

  /** Counts the keys that a transaction has read and deleted. */
  evaluated(txn: Txn, result: TxnResult): void {
    if (result.results.length === 1 && result.results[0]?.kind === 'put') return;
    const deletes: { readonly range: RangeOrKey; readonly keys: number }[] = [];
    const visit = ({ success, failure }: Txn, { succeeded, results }: TxnResult): void =>
      results.forEach((each, index) => {
        const operation = (succeeded ? success : failure)[index];
        if (each.kind === 'txn' && operation?.kind === 'txn') visit(operation.txn, each.result);
        else if (each.kind === 'range' && operation?.kind === 'range')
          this.keysScanned += operation.selection ? each.count : each.keyValues.length;
        else if (each.kind === 'deleteRange' && operation?.kind === 'deleteRange')
          deletes.push({ range: operation.range, keys: each.deleted });
      });
    visit(txn, result);
    if (deletes.length === 0) return;
    const { range } = deletes.reduce((most, each) => (each.keys > most.keys ? each : most));
    const total = deletes.reduce((sum, { keys }) => sum + keys, 0);
    const what =
      deletes.length === 1 ? range : `${showRange(range)} and ${deletes.length - 1} more`;
    this.deleted(total, result.revision, what);
  }

  /** Two readings of the clock would be 1.5 % of a native get. */
  #nowMs(): number {
    return this.method === 'get' ? this.#sink.batchMs() : this.#sink.nowMs();
  }
}

/** The keys under which a transaction counts: those of its first operation. */
export function firstRange({ compare, success, failure }: Txn): RangeOrKey | undefined {
  const first = success[0] ?? failure[0];
  if (first?.kind === 'txn') return firstRange(first.txn);
  return first?.kind === 'put' ? first : (first ?? compare[0])?.range;
}
