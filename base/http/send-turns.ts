/**
 * Lets the streams of an HTTP/2 connection take turns at sending.
 *
 * nghttp2 sends the oldest stream that has data, and Node.js has no way to change that. Node also
 * passes all that the windows allow to the socket, where a later response waits behind it. So Node
 * gets data in rounds. A round has a piece of every waiting stream, and the next begins only when
 * the connection could send more. A piece that is left over then waits for its own stream's window,
 * and holds up no other stream.
 */
/* eslint-disable no-restricted-globals -- counts turns of the event loop, as Node's writes do */

/** The least that a round gives each stream: one frame. */
const PIECE_BYTES_MIN = 16 * 1024;
/** A round on a slow link, where a small call waits for about two. */
const ROUND_BYTES_MIN = 64 * 1024;
/** More than a member applies in a turn of the event loop, or watches would fall behind. */
const ROUND_BYTES_MAX = 1024 * 1024;
/** A round that takes more turns of the event loop than Node and TLS need has met a bottleneck. */
const PROMPT_TURNS = 5;

/** The sending side of a stream. */
export interface Sender {
  /** About how much it has to send. */
  readonly queuedBytes: number;
  /** Writes at most `bytesMax`, and returns how much. It calls `sent` once Node has sent that. */
  send(bytesMax: number): number;
}

/** What the turns need to know of their connection. */
export interface Outlet {
  /** The connection's send window, or 0 while its socket is backed up. */
  readonly roomBytes: () => number;
  /** All that Node has written so far. */
  readonly writtenBytes: () => number;
}

/** The rounds of one connection. */
export class SendTurns {
  readonly #outlet: Outlet;
  /** The streams of which Node has a piece, with the round of that. */
  readonly #writing = new Map<Sender, number>();
  readonly #line = new Set<Sender>();
  #round = 0;
  #roundBytes = ROUND_BYTES_MIN;
  /** What is left of this round, for streams that come after its start. */
  #leftBytes = ROUND_BYTES_MIN;
  /** Turns of the event loop since this round began, up to {@link PROMPT_TURNS}. */
  #age = PROMPT_TURNS;
  #ageTimer: NodeJS.Immediate | undefined;
  #isWaking = false;
  /** Whether the last stream that had something to send has left. */
  #isIdle = false;
  /** Whether Node sent the last piece while its round was young. */
  #wasPrompt = true;

  constructor(outlet: Outlet) {
    this.#outlet = outlet;
  }

  /** Calls `sender.send` once, now or in the next round. */
  ask(sender: Sender): void {
    // Idle turns say nothing about the link, so only the last piece counts. Otherwise a response
    // of a few rounds would start over with small pieces, each of which takes turns of its own.
    if (this.#isIdle && sender.queuedBytes > this.#leftBytes && this.#outlet.roomBytes() > 0) {
      this.#beginRound(this.#wasPrompt ? this.#roundBytes : this.#roundBytes / 2);
    }
    this.#isIdle = false;
    if (this.#line.size === 0 && this.#leftBytes > 0) {
      this.#serve(sender, this.#leftBytes);
      return;
    }
    this.#line.add(sender);
    this.wake();
  }

  /** Node has sent the stream's piece. */
  sent(sender: Sender): void {
    this.#wasPrompt = this.#age < PROMPT_TURNS;
    this.#writing.delete(sender);
  }

  /** Forgets a stream that has closed. */
  leave(sender: Sender): void {
    this.#writing.delete(sender);
    this.#line.delete(sender);
    this.#isIdle = this.#writing.size === 0 && this.#line.size === 0;
  }

  /** Call it whenever the connection may have room again. */
  wake(): void {
    if (this.#isWaking || this.#line.size === 0) return;
    this.#isWaking = true;
    // Node reports the writes of a round one by one, and all their streams belong in the next.
    process.nextTick(() => this.#checkRoom());
  }

  /** Whether a stream's piece is unsent although the connection has had room for it. */
  awaitsReader(sender: Sender): boolean {
    const round = this.#writing.get(sender);
    return round !== undefined && (this.#round > round + 1 || this.#outlet.roomBytes() > 0);
  }

  /**
   * A window that has just opened belongs to the pieces that Node still has. It sends them in the
   * next turn of the event loop, so only room that outlasts that turn is free.
   */
  #checkRoom(): void {
    const { roomBytes, writtenBytes } = this.#outlet;
    const roomBefore = roomBytes();
    if (roomBefore <= 0 || this.#writing.size === 0) {
      this.#isWaking = false;
      if (roomBefore > 0) this.#beginRound();
      return;
    }
    const writtenBefore = writtenBytes();
    setImmediate(() => {
      this.#isWaking = false;
      if (writtenBytes() - writtenBefore < roomBefore && roomBytes() > 0) this.#beginRound();
      else this.wake();
    });
  }

  #beginRound(bytes = this.#roundBytes * (this.#age < PROMPT_TURNS ? 2 : 1 / 2)): void {
    this.#roundBytes = Math.min(Math.max(bytes, ROUND_BYTES_MIN), ROUND_BYTES_MAX);
    this.#leftBytes = this.#roundBytes;
    this.#round += 1;
    this.#age = 0;
    clearImmediate(this.#ageTimer);
    this.#countTurns();
    // The smallest first, so that the others share what those leave.
    const line = [...this.#line].sort((a, b) => a.queuedBytes - b.queuedBytes);
    this.#line.clear();
    for (const [served, sender] of line.entries()) {
      this.#serve(sender, Math.floor(this.#leftBytes / (line.length - served)));
    }
  }

  #serve(sender: Sender, shareBytes: number): void {
    const bytes = sender.send(Math.max(shareBytes, PIECE_BYTES_MIN));
    if (bytes > 0) this.#writing.set(sender, this.#round);
    this.#leftBytes -= bytes;
  }

  #countTurns(): void {
    this.#ageTimer = setImmediate(() => {
      this.#age += 1;
      if (this.#age < PROMPT_TURNS) this.#countTurns();
    });
  }
}
