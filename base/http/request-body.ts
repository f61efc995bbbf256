/** The body of a request that we send, which takes turns with the others on its connection. */
import type { Writable } from 'node:stream';
import { SendQueue } from './send-queue';
import type { Sender, SendTurns } from './send-turns';

/** Writes to a client's stream. What is left when the stream ends is dropped. */
export class RequestBody implements Sender {
  readonly #native: Writable;
  readonly #turns: SendTurns;
  readonly #queue = new SendQueue();
  #isWriting = false;
  #isEnding = false;

  constructor(native: Writable, turns: SendTurns) {
    this.#native = native;
    this.#turns = turns;
    native.on('close', () => turns.leave(this));
  }

  get queuedBytes(): number {
    return this.#queue.heldBytes;
  }

  /** Queues a chunk, which the caller must not change. */
  write(chunk: Uint8Array): void {
    if (this.#isEnding || chunk.length === 0) return;
    this.#queue.push(chunk);
    if (!this.#isWriting) this.#flush();
  }

  /** Ends the request after the queued chunks. */
  end(): void {
    this.#isEnding = true;
    if (this.#isAllWritten) this.#native.end();
  }

  /** Writes the front of the queue. Only the connection's turns call it. */
  send(bytesMax: number): number {
    const native = this.#native;
    if (!native.writable) return 0;
    const { chunks, bytes } = this.#queue.peek(bytesMax);
    this.#queue.advance(bytes);
    for (const chunk of chunks.slice(0, -1)) native.write(chunk);
    native.write(chunks.at(-1), () => {
      this.#turns.sent(this);
      this.#flush();
    });
    if (this.#isEnding && this.#isAllWritten) native.end();
    return bytes;
  }

  get #isAllWritten(): boolean {
    return this.#queue.length === 0;
  }

  #flush(): void {
    this.#isWriting = !this.#isAllWritten;
    if (this.#isWriting) this.#turns.ask(this);
  }
}
