/**
 * Takes the traces of a member's requests to its log, and to the tables that `keelson top` reads.
 *
 * A row costs a good part of the cheapest request. So above 50 a second, small requests and
 * events are sampled: each sample counts for those that were skipped before it. Whatever is large,
 * slow or rejected is always counted exactly.
 */
import { assert } from '../../base/assert';
import { InvalidTokenLog } from '../../base/invalid-token-log';
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import type { RangeOrKey } from '../key-range';
import type { RevisionEvents } from '../watch';
import { parentPrefix, prefixOf, showId, showRange } from './key-names';
import { costOf, emptyRow, LoadTable, type LoadRow } from './load-table';
import { NamespaceDeletions, type NamespaceRun } from './namespace-deletions';
import { BoundedLines, fieldsOf, isSlow, type SlowThresholds } from './request-log';
import type { RequestTrace, TraceSink } from './request-trace';

/** A request that deleted many keys, or the deletion of a namespace of Kubernetes. */
export type LargeDelete = Readonly<
  Record<'client' | 'user' | 'method' | 'range', string> &
    Record<'timeMs' | 'keys' | 'revision', number>
>;

/** One member's load in the last `windowMs`. A client's name is its address, a tab and its user. */
export interface LoadReport {
  readonly windowMs: number;
  readonly clients: readonly LoadRow[];
  readonly prefixes: readonly LoadRow[];
  readonly deletes: readonly LargeDelete[];
}

/** The size of a namespace's deletion is that of its run, which may still grow. */
type ListedDelete = Omit<LargeDelete, 'keys'> & { readonly size: Pick<NamespaceRun, 'keys'> };

const PERIOD_MS = 5_000;
const PERIODS = 3;
const EXACT_PER_PERIOD = 250;
const EXACT_WATCHES = 4_000;
const SMALL = { bytes: 16 * 1024, keys: 16 };
const REPORTED_ROWS_MAX = 128;
const LARGE_DELETE_KEYS = 10;
const DELETES_MAX = 16;
const GOLDEN_RATIO = (1 + Math.sqrt(5)) / 2;
/** By the store's error codes and etcd's texts. */
const REJECTIONS = Object.entries({
  overload: /OVERLOADED|too many requests/,
  permission: /AUTH_REFUSED|permission denied|auth token|authentication failed|user name is empty/,
  quota: /NO_SPACE|space exceeded/,
  'no leader': /NO_LEADER|LEADER_CHANGED|PROPOSAL_DROPPED|no leader|leader changed/,
  timeout: /TIMEOUT|timed out/,
  'too large': /TOO_LARGE|TOO_MANY|is too large|too many operations|resourceExhausted/,
});

/** The load of one member. */
export class LoadMonitor implements TraceSink {
  readonly watches = new Set<RequestTrace>();
  /** While it is set, the clock is not read: the requests of one frame arrive together. */
  frameMs: number | undefined;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #thresholds: SlowThresholds | undefined;
  readonly #startMs: number;
  readonly #deletes: ListedDelete[] = [];
  readonly #namespaces = new NamespaceDeletions();
  readonly #invalidTokens: InvalidTokenLog;
  #lines: Readonly<Record<'slow' | 'deletes', BoundedLines>> | undefined;
  #period = newPeriod(0);
  #earlier: Period[] = [];
  #batchMs: number | undefined;
  #skipped = 0;
  #gap = 0;

  /** Without `thresholds` it logs no slow request or large delete, and so never has a timer. */
  constructor(clock: Clock, logger: Logger, thresholds?: SlowThresholds) {
    this.#clock = clock;
    this.#logger = logger;
    this.#thresholds = thresholds;
    this.#startMs = this.nowMs();
    this.#invalidTokens = new InvalidTokenLog(clock, logger);
    this.#lines = thresholds && {
      slow: new BoundedLines(clock, (fields) => logger.warn('slow request', fields)),
      deletes: new BoundedLines(clock, (fields) => logger.info('large delete', fields)),
    };
  }

  nowMs(): number {
    return this.frameMs ?? Math.floor(this.#clock.monotonicMs());
  }

  batchMs(): number {
    return this.frameMs ?? this.#batchMs ?? this.#beginBatch();
  }

  ended(trace: RequestTrace, outcome: string, nowMs: number): void {
    if (this.#logger.hasDebug === true) this.#logger.debug('request', fieldsOf(trace, outcome));
    this.#advance(nowMs);
    const { bytesIn, bytesOut, keysScanned } = trace;
    const slow = isSlow(trace, this.#thresholds) ? 1 : 0;
    const isSmall = bytesIn + bytesOut < SMALL.bytes && keysScanned < SMALL.keys;
    const weight = isSmall && slow === 0 && outcome === 'ok' ? this.#sample() : 1;
    if (weight > 0) this.#count(trace, outcome, slow, weight);
  }

  #count(trace: RequestTrace, outcome: string, slow: number, weight: number): void {
    const { bytesIn, bytesOut, keysScanned } = trace;
    const load = Object.assign(emptyRow(), { requests: 1, bytesIn, bytesOut, keysScanned, slow });
    const rejection = outcome !== 'ok' && REJECTIONS.find(([, text]) => text.test(outcome));
    if (rejection) [load.lastRejection, load.rejections] = [rejection[0], 1];
    addTo(this.#period, trace, load, weight);
    if (rejection && outcome.includes('invalid auth token')) {
      this.#invalidTokens.note(trace.client.address, { method: trace.method });
    }
    if (slow === 0) return;
    this.#lines?.slow.offer(costOf(load) * trace.durationMs, () => fieldsOf(trace, outcome));
  }

  streamed(trace: RequestTrace, bytesOut: number): void {
    const weight = bytesOut < SMALL.bytes ? this.#sample() : 1;
    if (weight === 0) return;
    this.#advance(this.nowMs());
    addTo(this.#period, trace, Object.assign(emptyRow(), { bytesOut }), weight);
  }

  /** Follows the changes of all members' clients. */
  applied(changes: readonly RevisionEvents[]): void {
    for (const { revision, events } of changes) {
      for (const event of events) this.#namespaces.applied(event, revision);
    }
  }

  deleted(trace: RequestTrace, keys: number, revision: number, what: RangeOrKey | string): void {
    if (keys >= LARGE_DELETE_KEYS) {
      this.#list(trace, typeof what === 'string' ? what : showRange(what), revision, { keys });
    } else if (keys === 1 && typeof what !== 'string') {
      const run = this.#namespaces.shownBy('key' in what ? what.key : what.start);
      if (run === undefined) return;
      const range = `namespace ${showId(run.namespace.slice(0, 200))}`;
      if (!this.#deletes.some(({ size }) => size === run))
        this.#list(trace, range, run.revision, run);
      else this.#lines?.deletes.offer(run.keys, () => lineOf(trace, range, run.keys, run.revision));
    }
  }

  #list(trace: RequestTrace, range: string, revision: number, size: ListedDelete['size']): void {
    const fields = lineOf(trace, range, size.keys, revision);
    this.#lines?.deletes.offer(size.keys, () => fields);
    const timeMs = Math.floor(this.#clock.wallMs());
    if (this.#deletes.push({ ...fields, timeMs, size }) <= DELETES_MAX) return;
    // The smallest of the older half goes, so that routine deletes do not displace an accident.
    const older = this.#deletes.slice(0, DELETES_MAX / 2).map((each) => each.size.keys);
    this.#deletes.splice(older.indexOf(Math.min(...older)), 1);
  }

  report(): LoadReport {
    const nowMs = this.nowMs();
    this.#advance(nowMs);
    const sum = newPeriod(0);
    for (const period of [...this.#earlier, this.#period]) {
      for (const table of ['clients', 'prefixes'] as const)
        for (const row of period[table].rows()) sum[table].add(row.name, row);
    }
    // Naming each of 100,000 watches would stall the member.
    const weight = Math.ceil(this.watches.size / EXACT_WATCHES);
    let index = 0;
    for (const watch of this.watches) {
      const isSample = ((index++ * GOLDEN_RATIO) % 1) * weight < 1;
      if (isSample) addTo(sum, watch, Object.assign(emptyRow(), { watches: 1 }), weight);
    }
    const sinceMs = Math.max(this.#startMs, this.#period.endMs - PERIODS * PERIOD_MS);
    return {
      windowMs: Math.max(1_000, nowMs - sinceMs),
      clients: sum.clients.rows(REPORTED_ROWS_MAX),
      prefixes: sum.prefixes.rows(REPORTED_ROWS_MAX),
      deletes: this.#deletes.map(({ size, ...rest }) => ({ ...rest, keys: size.keys })),
    };
  }

  /** Logs the lines that are held back, and no later ones. */
  close(): void {
    this.#lines?.slow.flush();
    this.#lines?.deletes.flush();
    this.#lines = undefined;
  }

  /** The weight of a small request; 0 skips it. Gaps vary, or they might match a client's cycle. */
  #sample(): number {
    if (++this.#skipped <= this.#gap) return 0;
    const weight = this.#skipped;
    const excess = ++this.#period.samples - EXACT_PER_PERIOD;
    this.#skipped = 0;
    this.#gap = excess > 0 ? Math.floor((((excess * GOLDEN_RATIO) % 1) * excess) / 4) : 0;
    return weight;
  }

  #beginBatch(): number {
    void Promise.resolve().then(() => (this.#batchMs = undefined));
    return (this.#batchMs = this.nowMs());
  }

  #advance(nowMs: number): void {
    if (nowMs >= this.#period.endMs) this.#beginPeriod(nowMs);
  }

  #beginPeriod(nowMs: number): void {
    const endMs = nowMs - (nowMs % PERIOD_MS) + PERIOD_MS;
    const all = [...this.#earlier, this.#period];
    this.#earlier = all.filter((each) => each.endMs > endMs - PERIODS * PERIOD_MS);
    assert(this.#earlier.length < PERIODS, 'a report covers only its window');
    this.#period = newPeriod(endMs);
    this.#gap = this.#skipped = 0;
  }
}

function lineOf(
  { client, method }: RequestTrace,
  range: string,
  keys: number,
  revision: number,
): Omit<LargeDelete, 'timeMs'> {
  return { client: client.address, user: client.user.slice(0, 200), method, range, keys, revision };
}

/** The parent of a connection is its host and user. */
export function parentClient(name: string): string {
  const host = name.replace(/^([^\t]*):\d+\t/, '$1:*\t');
  return host === name ? '' : host;
}

type Period = Record<'clients' | 'prefixes', LoadTable> & Record<'endMs' | 'samples', number>;

function newPeriod(endMs: number): Period {
  const clients = new LoadTable(parentClient);
  const prefixes = new LoadTable(parentPrefix);
  return { endMs, samples: 0, clients, prefixes };
}

function addTo(period: Period, trace: RequestTrace, load: LoadRow, weight: number): void {
  const { client, range } = trace;
  load.prefix = prefixOf(range);
  const name = `${client.address}\t${client.user.slice(0, 200)}`;
  // An API server polls on a new connection each time, and a row for each would fill the table.
  const isPoll = trace.method === 'status' || trace.method === 'memberList';
  period.clients.add((isPoll && parentClient(name)) || name, load, weight);
  period.prefixes.add(load.prefix, load, weight);
}
