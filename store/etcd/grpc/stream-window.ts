/**
 * Bounds what the streaming calls of one connection have queued, however many they are.
 *
 * Whether a client reads a stream shows only after a message is queued, and a queued message cannot
 * be taken back. So the top of the window is kept for streams that have been read before. If
 * streams still have to wait, those that hold the window without being read are set aside: they
 * then count only against the connection's share of the memory. Their reader may merely be slow, so
 * they are reset only once that share is full too.
 */
import type { Cancel, Clock } from '../../../base/ports/clock';
import type { MemoryShare } from '../../client-memory';

const MIB = 1024 * 1024;

/** Each limit may be exceeded by one message. */
export const WINDOW_LIMITS = {
  /** For all streams of a connection. */
  bytesMax: 8 * MIB,
  /** Beyond this, a stream gets one message at a time, and a large one only if it has been read. */
  sharedBytes: 6 * MIB,
  smallMessageBytes: 16 * 1024,
  /** A stream that buffers more than this has a slow reader. */
  streamBytes: MIB,
  /** A burst may buffer this much, because a blocked watch reads its events from disk. */
  burstBytes: 4 * MIB,
  /** A burst of many small messages ends sooner, because blocked watches get fewer, larger ones. */
  burstMessages: 64,
  /** While streams wait, the others are checked this often. */
  roundMs: 1_000,
  /** A stream is set aside after so many rounds in which its client has read none of it. */
  setAsideRounds: 2,
  /** Without memory, it is reset after so many. */
  resetRounds: 15,
} as const;

/** What tells an unread stream from a paused client. */
export interface Transport {
  readonly clock: Clock;
  /** Calls `run` once the client has received what was written before. */
  readonly ping: (run: () => void) => void;
}

/** The call that an {@link Outflow} belongs to. */
export interface OutflowOwner {
  /** The window has room again for a stream that has nothing queued. */
  readonly onRoom: () => void;
  /** Whether the stream waits for its own reader, and not for a slow link. */
  readonly awaitsReader: () => boolean;
  readonly reset: () => void;
}

/** The queue of one streaming call. */
export interface Outflow {
  /** The stream should get nothing more until its own queue is empty. */
  readonly isCongested: boolean;
  /** Whether a message may be queued now. If not, the queue drains or `onRoom` follows. */
  admits(bytes: number): boolean;
  /** Reports a change in the size of the queue. */
  queue(bytes: number): void;
  /** Reports that the client has taken a part of the queue. */
  sent(): void;
  close(): void;
}

interface Stream {
  readonly owner: OutflowOwner;
  bytes: number;
  /** Messages that were admitted since it last held at most `streamBytes`. */
  burstMessages: number;
  /** An earlier message was admitted. With an empty queue, the client has thus taken it. */
  isKnown: boolean;
  /** The rounds in a row that began while it awaited its reader, who has taken nothing since. */
  idleRounds: number;
  isClosed: boolean;
}

/** The window of one connection. */
export class StreamWindow {
  readonly #memory: Pick<MemoryShare, 'isFull'>;
  readonly #transport: Transport | undefined;
  /** The streams that have something queued, and those of them that are set aside. */
  readonly #holding = new Set<Stream>();
  readonly #setAside = new Set<Stream>();
  /** Waiting for room below `bytesMax`, and below `sharedBytes`. */
  readonly #waiting = new Set<Stream>();
  readonly #newcomers = new Set<Stream>();
  #bytes = 0;
  #setAsideBytes = 0;
  #cancelRound: Cancel | undefined;

  /** Without a `transport`, no stream is set aside or reset. */
  constructor(memory: Pick<MemoryShare, 'isFull'>, transport?: Transport) {
    this.#memory = memory;
    this.#transport = transport;
  }

  /** What all streams have queued. */
  get bytes(): number {
    return this.#bytes;
  }

  open(owner: OutflowOwner): Outflow {
    const counts = { bytes: 0, burstMessages: 0, idleRounds: 0 };
    const stream: Stream = { owner, ...counts, isKnown: false, isClosed: false };
    const isCongested = (): boolean => this.#isCongested(stream);
    return {
      get isCongested() {
        return isCongested();
      },
      admits: (bytes) => this.#admits(stream, bytes),
      queue: (bytes) => this.#queue(stream, bytes),
      sent: () => (stream.idleRounds = 0),
      close: () => {
        this.#waiting.delete(stream);
        this.#newcomers.delete(stream);
        this.#queue(stream, -stream.bytes);
        stream.isClosed = true;
      },
    };
  }

  /** The connection is gone. */
  close(): void {
    this.#cancelRound?.();
    this.#cancelRound = () => undefined;
  }

  get #hasLine(): boolean {
    return this.#waiting.size + this.#newcomers.size > 0;
  }

  #isCongested(stream: Stream): boolean {
    const { bytes, burstMessages } = stream;
    if (bytes === 0) return false;
    const { sharedBytes, burstBytes, streamBytes } = WINDOW_LIMITS;
    if (this.#hasLine || this.#setAside.has(stream) || !this.#isBelow(sharedBytes)) return true;
    return bytes > (burstMessages < WINDOW_LIMITS.burstMessages ? burstBytes : streamBytes);
  }

  #admits(stream: Stream, bytes: number): boolean {
    if (stream.isClosed || this.#isCongested(stream)) return false;
    const { bytesMax, sharedBytes, smallMessageBytes, streamBytes } = WINDOW_LIMITS;
    const isNewcomer = !stream.isKnown && bytes > smallMessageBytes;
    if (!this.#isBelow(isNewcomer ? sharedBytes : bytesMax)) {
      (isNewcomer ? this.#newcomers : this.#waiting).add(stream);
      this.#beginRound();
      return false;
    }
    stream.isKnown = true;
    stream.burstMessages = stream.bytes > streamBytes ? stream.burstMessages + 1 : 0;
    return true;
  }

  /** Without memory, the whole connection gets one message at a time. */
  #isBelow(bytes: number): boolean {
    return this.#bytes === 0 || (this.#bytes - this.#setAsideBytes < bytes && !this.#memory.isFull);
  }

  #queue(stream: Stream, bytes: number): void {
    if (stream.isClosed) return;
    stream.bytes += bytes;
    this.#bytes += bytes;
    if (this.#setAside.has(stream)) this.#setAsideBytes += bytes;
    if (stream.bytes === 0) {
      this.#holding.delete(stream);
      this.#setAside.delete(stream);
    } else if (stream.bytes === bytes) this.#holding.add(stream);
    if (bytes < 0 && this.#hasLine) this.#wake();
  }

  #wake(): void {
    const woken: Stream[] = [];
    const { bytesMax, sharedBytes } = WINDOW_LIMITS;
    for (const line of [this.#waiting, this.#newcomers]) {
      if (!this.#isBelow(line === this.#waiting ? bytesMax : sharedBytes)) continue;
      woken.push(...line);
      line.clear();
    }
    for (const { owner } of woken) owner.onRoom();
  }

  /** A paused client does not respond to the ping, so it keeps its streams. */
  #beginRound(): void {
    if (this.#transport === undefined || this.#cancelRound !== undefined) return;
    const { clock, ping } = this.#transport;
    for (const stream of this.#holding) {
      stream.idleRounds = stream.owner.awaitsReader() ? stream.idleRounds + 1 : 0;
    }
    let isCancelled = false;
    this.#cancelRound = () => (isCancelled = true);
    ping(() => {
      if (isCancelled) return;
      this.#cancelRound = clock.after(WINDOW_LIMITS.roundMs, () => {
        if (this.#hasLine) this.#endRound();
        this.#cancelRound = undefined;
        if (this.#hasLine) this.#beginRound();
      });
    });
  }

  #endRound(): void {
    const { setAsideRounds, resetRounds } = WINDOW_LIMITS;
    const { isFull } = this.#memory;
    for (const stream of [...this.#holding]) {
      if (isFull && stream.idleRounds >= resetRounds) stream.owner.reset();
      else if (stream.idleRounds >= setAsideRounds && !this.#setAside.has(stream)) {
        this.#setAside.add(stream);
        this.#setAsideBytes += stream.bytes;
      }
    }
    // Streams that are read could otherwise keep the window too full for a new one.
    const [newcomer] = this.#newcomers;
    const inWindow = this.#holding.difference(this.#setAside);
    if (newcomer !== undefined && inWindow.values().every((it) => it.idleRounds === 0)) {
      this.#newcomers.delete(newcomer);
      this.#waiting.add(Object.assign(newcomer, { isKnown: true }));
    }
    this.#wake();
  }
}
