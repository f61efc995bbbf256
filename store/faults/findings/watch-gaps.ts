/**
 * Finds a watch that starts after changes which its client has neither been sent nor read.
 *
 * A read can still close such a gap, and a client that is paused or cut off cannot read. So a gap
 * counts only once the client has gone on with other requests. A client that ever reads a range
 * while it watches it never has a gap there: it watches first, polls, or is woken by the watch.
 */
import { RecentTable } from '../../../base/findings/recent-table';
import { evidenceLine } from '../../../base/findings/wording';
import type { StoreFinding } from '../contract';
import type { SeenFailure } from '../sighting';
import type { ChangeLog, KeyChange } from './change-log';
import type { Detector, SeenRequest, SeenResponse, SeenWatch } from './detector';
import { contains, covers, overlaps, showKey, showSpan, spanId, toSpan, type Span } from './keys';
import { readsOf, type Read } from './reads';
import { FINDINGS_MAX } from './report';

const CLIENTS_MAX = 500;
const STREAMS_MAX = 128;
const READS_MAX = 1000;
/** A watch continues a read or a watch only if it follows this soon. */
const FOLLOWS_MS = 30_000;
/** A client has gone on once it has sent requests at this many moments, this far apart. */
const GOING_ON = { moments: 3, apartMs: 500 } as const;

/** Up to where a client knows a range, and from what. */
interface Basis {
  readonly revision: number;
  readonly timeMs: number;
  readonly text: string;
  /** The client was told that its watch has failed. */
  readonly failure?: string | undefined;
}

/** A watch that starts later than its basis. */
interface Gap {
  readonly basis: Basis;
  readonly after: number;
  readonly timeMs: number;
  readonly text: string;
  moments: number;
  momentMs: number;
}

/** One client's watches of one range. */
interface Stream {
  readonly span: Span;
  readonly open: Set<SeenWatch>;
  /** The client has read the range to watch it, so it keeps a copy. */
  hasListed: boolean;
  readsWhileWatching: boolean;
  /** The start of its watches since the last read, and the most that they have sent. */
  fed: { readonly after: number; sent: number } | undefined;
  ended: Basis | undefined;
  gap: Gap | undefined;
  finding: StoreFinding | undefined;
}

interface Client {
  readonly streams: RecentTable<string, Stream>;
  /** The last ones, oldest first. */
  readonly reads: Read[];
}

/** The `watch-gap` detector. */
export class WatchGaps implements Detector {
  readonly #changes: ChangeLog;
  readonly #clients = new RecentTable<string, Client>(CLIENTS_MAX);
  readonly #found = new Set<Stream>();

  constructor(changes: ChangeLog) {
    this.#changes = changes;
  }

  onRequest({ client: name, steps, timeMs }: SeenRequest): void {
    const client = this.#clientOf(name);
    const read = steps.flatMap(({ operation: it }) =>
      it.kind === 'range' ? toSpan(it.range) : [],
    );
    for (const stream of client.streams.values()) {
      if (read.some((span) => covers(span, stream.span))) {
        stream.readsWhileWatching ||= stream.open.size > 0;
        stream.gap = stream.fed = undefined;
      }
      // A watch of keys that are never read may be the signal to read others.
      if (read.length > 0 && !stream.hasListed) stream.gap = undefined;
      if (stream.gap !== undefined) this.#goOn(name, stream, stream.gap, timeMs);
    }
  }

  onResponse(response: SeenResponse): void {
    const { reads } = this.#clientOf(response.request.client);
    reads.push(...readsOf(response).slice(0, READS_MAX));
    if (reads.length > 2 * READS_MAX) reads.splice(0, READS_MAX);
  }

  onWatchOpened(watch: SeenWatch, timeMs: number): void {
    const client = this.#clientOf(watch.client);
    const stream = streamOf(client, watch.span);
    const { startRevision, after = 0 } = watch;
    const basis = basisOf(client, stream, watch);
    const isWatched = client.streams
      .values()
      .some(({ span, open }) => open.size > 0 && covers(span, watch.span));
    stream.open.add(watch);
    stream.fed ??= { after, sent: after };
    // Any other start may come from a checkpoint, or from events that were sent unseen.
    const isChosenBlindly = startRevision === 0 || basis?.failure === 'STORE_COMPACTED';
    if (basis === undefined || isWatched || !isChosenBlindly || after <= basis.revision) return;
    const start =
      startRevision === 0 ? `now, which is revision ${after + 1}` : `revision ${after + 1}`;
    const text = `watched ${showSpan(watch.span)} from ${start}`;
    const gap = { basis, after, timeMs, text, moments: 0, momentMs: timeMs };
    if (stream.gap === undefined || this.#missed(watch.client, stream, stream.gap).length === 0) {
      stream.gap = gap;
    }
  }

  onWatchEnded(watch: SeenWatch, failure: SeenFailure | undefined, timeMs: number): void {
    const client = this.#clientOf(watch.client);
    const stream = streamOf(client, watch.span);
    stream.open.delete(watch);
    if (watch.after === undefined && watch.startRevision === 0) return;
    const revision = Math.max(watch.sent, stream.ended?.revision ?? 0);
    if (stream.fed !== undefined) stream.fed.sent = Math.max(stream.fed.sent, watch.sent);
    const how = failure === undefined ? 'ended' : `failed with ${failure.code}`;
    const text = `its watch ${how}, complete up to revision ${revision}`;
    stream.ended = { revision, timeMs, text, failure: failure?.code };
    // Requests without a watch may be those of a new process.
    if (stream.gap !== undefined) stream.gap.moments = 0;
  }

  findings(): StoreFinding[] {
    return [...this.#found].flatMap((it) => (it.readsWhileWatching ? [] : (it.finding ?? [])));
  }

  #clientOf(name: string): Client {
    let client = this.#clients.get(name);
    client ??= { streams: new RecentTable(STREAMS_MAX), reads: [] };
    this.#clients.set(name, client);
    return client;
  }

  #goOn(name: string, stream: Stream, gap: Gap, timeMs: number): void {
    const { fed, open, span } = stream;
    if (open.size === 0 || fed === undefined) return;
    if (gap.moments > 0 && timeMs - gap.momentMs < GOING_ON.apartMs) return;
    // Until an event has come, the client may be waiting for one to read.
    const sent = Math.max(fed.sent, ...open.values().map((watch) => watch.sent));
    const events = gap.moments > 0 ? undefined : this.#changes.within(span, fed.after, sent);
    const wasSent = ({ revision }: KeyChange): boolean =>
      revision <= gap.basis.revision || revision > gap.after;
    if (events?.some(wasSent) === false) return;
    gap.momentMs = timeMs;
    if (++gap.moments < GOING_ON.moments) return;
    stream.gap = undefined;
    const missed = this.#missed(name, stream, gap);
    if (missed.length === 0 || stream.readsWhileWatching) return;
    stream.finding = describe(name, stream, gap, missed);
    if (this.#found.size < FINDINGS_MAX) this.#found.add(stream);
  }

  #missed(name: string, { span }: Stream, { basis, after }: Gap): KeyChange[] {
    const { reads } = this.#clientOf(name);
    const isForgotten = reads.length >= READS_MAX && (reads[0]?.timeMs ?? 0) > basis.timeMs;
    if (isForgotten) return [];
    const later = reads.filter((it) => it.timeMs >= basis.timeMs && overlaps(it.span, span));
    return this.#changes.within(span, basis.revision, after).filter(({ key, revision, author }) => {
      // A client may write a key, and then watch it for the reply.
      if (author === name && basis.failure === undefined) return false;
      return !later.some((read) => read.revision >= revision && contains(read.span, key));
    });
  }
}

function streamOf({ streams }: Client, span: Span): Stream {
  const stream = streams.get(spanId(span)) ?? {
    span,
    open: new Set(),
    hasListed: false,
    readsWhileWatching: false,
    fed: undefined,
    ended: undefined,
    gap: undefined,
    finding: undefined,
  };
  streams.set(spanId(span), stream);
  return stream;
}

/**
 * What a new watch continues. A client that never reads the range is a subscriber, whose new watch
 * may be a new subscription or a new process, unless it was told that the last one has failed.
 */
function basisOf({ reads }: Client, stream: Stream, watch: SeenWatch): Basis | undefined {
  const { span, ended } = stream;
  const isRecent = ({ timeMs }: { timeMs: number }): boolean =>
    watch.requestMs - timeMs <= FOLLOWS_MS;
  const read = reads.findLast((it) => covers(it.span, span));
  const isListed = read !== undefined && isRecent(read) && covers(span, read.span);
  stream.hasListed ||= isListed;
  if (read !== undefined && read.timeMs >= (ended?.timeMs ?? 0)) {
    const text = `read ${showSpan(span)} at revision ${read.revision}`;
    return isListed ? { revision: read.revision, timeMs: read.timeMs, text } : undefined;
  }
  if (ended === undefined || !isRecent(ended)) return undefined;
  const hasReadOthers = (reads.at(-1)?.timeMs ?? -Infinity) >= ended.timeMs;
  return stream.hasListed || (ended.failure !== undefined && !hasReadOthers) ? ended : undefined;
}

function describe(client: string, stream: Stream, gap: Gap, missed: KeyChange[]): StoreFinding {
  const { basis, timeMs, text } = gap;
  const changes = `${missed.length} ${missed.length === 1 ? 'change' : 'changes'}`;
  const lines = [
    basis,
    ...missed.slice(0, 3).map(({ timeMs, kind, key, revision }) => {
      return { timeMs, text: `missed the ${kind} of "${showKey(key)}" at revision ${revision}` };
    }),
    { timeMs, text: `${text}, and went on without a read` },
  ];
  return {
    kind: 'watch-gap',
    client,
    key: showKey(stream.span.start),
    message: `${client} started a watch of ${showSpan(stream.span)} that skipped ${changes}.`,
    remedy:
      'Start a watch at the revision after that of your read or your last event. ' +
      'If that is compacted, read the keys again, and watch from the revision after that read.',
    count: (stream.finding?.count ?? 0) + 1,
    timeMs,
    evidence: lines
      .toSorted((a, b) => a.timeMs - b.timeMs)
      .map((line) => evidenceLine(line.timeMs, line.text)),
  };
}
