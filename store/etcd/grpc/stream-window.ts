/**
 * Bounds what the streaming calls of one connection have queued, however many they are.
 *
 * Whether a client reads a stream shows only after a message is queued, and a queued message cannot
 * be taken back. So the top of the window is kept for streams that have been read before. If
 * streams still have to wait, those that hold the window without being read are reset.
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
  /** A connection that sends less in a round is not what holds its streams up. */
  quietBytes: 32 * 1024,
  /** A pause of either process can make one round quiet. The next begins when both run again. */
  quietRounds: 2,
  /** On a busier connection, a stream may be slow for lack of bandwidth, and gets more rounds. */
  busyRounds: 15,
} as const;

/** What tells an unread stream from a slow or paused connection. */
export interface Transport {
  readonly clock: Clock;
  /** All that the connection has written so far. */
  readonly sentBytes: () => number;
  /** Calls `run` once the client has received what was written before. */
  readonly ping: (run: () => void) => void;
}

/** The call that an {@link Outflow} belongs to. */
export interface OutflowOwner {
  /** The window has room again for a stream that has nothing queued. */
  readonly onRoom: () => void;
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
  close(): void;
}

interface Stream {
  readonly owner: OutflowOwner;
  bytes: number;
  /** Messages that were admitted since it last held at most `streamBytes`. */
  burstMessages: number;
  /** An earlier message was admitted. With an empty queue, the client has thus taken it. */
  isKnown: boolean;
  /** The rounds that have begun since its queue last shrank. */
  idleRounds: number;
  isClosed: boolean;
}

/** The window of one connection. */
export class StreamWindow {
  readonly #memory: Pick<MemoryShare, 'isFull'>;
  readonly #transport: Transport | undefined;
  /** The streams that have something queued, the oldest first. */
  readonly #holding = new Set<Stream>();
  /** Waiting for room below `bytesMax`, and below `sharedBytes`. */
  readonly #waiting = new Set<Stream>();
  readonly #newcomers = new Set<Stream>();
  #bytes = 0;
  #cancelRound: Cancel | undefined;
  /** How many rounds in a row were quiet while streams waited. */
  #quietRounds = 0;

  /** Without a `transport`, no stream is reset. */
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

  #isCongested({ bytes, burstMessages }: Stream): boolean {
    if (bytes === 0) return false;
    const { sharedBytes, burstBytes, streamBytes } = WINDOW_LIMITS;
    if (this.#hasLine || !this.#isBelow(sharedBytes)) return true;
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
    return this.#bytes === 0 || (this.#bytes < bytes && !this.#memory.isFull);
  }

  #queue(stream: Stream, bytes: number): void {
    if (stream.isClosed) return;
    stream.bytes += bytes;
    this.#bytes += bytes;
    if (stream.bytes === 0) this.#holding.delete(stream);
    else if (stream.bytes === bytes) this.#holding.add(stream);
    if (bytes >= 0) return;
    stream.idleRounds = 0;
    if (this.#hasLine) this.#wake();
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
    const { clock, sentBytes, ping } = this.#transport;
    const { roundMs, quietBytes } = WINDOW_LIMITS;
    for (const stream of this.#holding) stream.idleRounds += 1;
    const sentBefore = sentBytes();
    let isCancelled = false;
    this.#cancelRound = () => (isCancelled = true);
    ping(() => {
      if (isCancelled) return;
      this.#cancelRound = clock.after(roundMs, () => {
        this.#cancelRound = undefined;
        const isQuiet = this.#hasLine && sentBytes() - sentBefore < quietBytes;
        this.#quietRounds = isQuiet ? this.#quietRounds + 1 : 0;
        if (this.#hasLine) this.#endRound();
      });
    });
  }

  #endRound(): void {
    const { quietRounds, busyRounds, bytesMax } = WINDOW_LIMITS;
    const isQuiet = this.#quietRounds >= quietRounds;
    const roundsMin = isQuiet ? quietRounds : busyRounds;
    const unread = [...this.#holding].filter(({ idleRounds }) => idleRounds >= roundsMin);
    // If the link is merely slow, the oldest messages must still get through.
    const keptBytes = isQuiet ? 0 : bytesMax / 2;
    for (const { owner } of unread.reverse()) if (this.#bytes > keptBytes) owner.reset();
    // Streams that are read could otherwise keep the window too full for a new one.
    const [newcomer] = this.#newcomers;
    if (newcomer !== undefined && this.#holding.values().every((it) => it.idleRounds === 0)) {
      this.#newcomers.delete(newcomer);
      this.#waiting.add(Object.assign(newcomer, { isKnown: true }));
    }
    this.#wake();
    if (this.#hasLine) this.#beginRound();
  }
}
