/** One direction of a connection through the harness: takes from one socket, gives to another. */
import type { Socket } from 'node:net';

/** How data gets from one process to another. */
export interface Flow {
  /** Nothing arrives. */
  readonly isHeld: boolean;
  readonly delayMs: number;
  readonly bytesPerSecond: number;
}

/** Reading pauses while more than this many bytes wait for delivery. */
const HELD_BYTES_MAX = 1024 * 1024;

/** A slow line delivers this often, so that it does not seem silent. */
const PIECES_PER_SECOND = 20;

/** Data in transit: bytes, or the end of the connection. */
interface Parcel {
  readonly content: Buffer | 'end' | 'reset';
  readonly takenMs: number;
}

/**
 * Ends a connection with a reset. Node never closes a socket that is reset while its own end is on
 * its way; a thread with such a socket could not even be terminated.
 */
export function reset(socket: Socket): void {
  if (socket.writableEnded && !socket.writableFinished) socket.destroy();
  else socket.resetAndDestroy();
}

/** Forwards bytes from one socket to another, held or delayed as its {@link Flow} says. */
export class Relay {
  readonly #from: Socket;
  readonly #to: Socket;
  readonly #flow: () => Flow;
  #parcels: Parcel[] = [];
  #heldBytes = 0;
  /** When the delivered data had gone over a slow line. */
  #lineFreeMs = 0;
  #timer: NodeJS.Timeout | undefined;
  #wasHeld = false;
  #isForgetting = false;

  constructor(from: Socket, to: Socket, flow: () => Flow) {
    this.#from = from;
    this.#to = to;
    this.#flow = flow;
    from.on('data', (bytes: Buffer) => this.#take(bytes));
    from.on('end', () => this.#take('end'));
    from.on('error', () => this.#take('reset'));
    from.on('close', () => this.#take('end'));
    to.on('drain', () => this.#readOn());
  }

  /** Delivers the data that is due under the present flow, and sets a timer for the rest. */
  flush(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const { isHeld, delayMs, bytesPerSecond } = this.#flow();
    const nowMs = performance.now();
    // What was held has its way still before it.
    if (this.#wasHeld) this.#lineFreeMs = nowMs;
    this.#wasHeld = isHeld;
    if (isHeld) return;
    const pieceBytes = Math.ceil(bytesPerSecond / PIECES_PER_SECOND);
    for (let parcel = this.#parcels[0]; parcel !== undefined; parcel = this.#parcels[0]) {
      const { content, takenMs } = parcel;
      const bytes = typeof content === 'string' ? 0 : Math.min(content.length, pieceBytes);
      const sentMs = Math.max(this.#lineFreeMs, takenMs) + (bytes / bytesPerSecond) * 1_000;
      if (sentMs + delayMs > nowMs) {
        this.#timer = setTimeout(() => this.flush(), sentMs + delayMs - nowMs);
        break;
      }
      this.#lineFreeMs = sentMs;
      if (typeof content === 'string' || bytes === content.length) this.#parcels.shift();
      else this.#parcels[0] = { content: content.subarray(bytes), takenMs };
      this.#give(typeof content === 'string' ? content : content.subarray(0, bytes));
    }
    this.#readOn();
  }

  /** Swallows everything from now on; the sender does not notice. */
  forget(): void {
    this.#isForgetting = true;
    this.#parcels = [];
    this.#heldBytes = 0;
    this.#from.resume();
  }

  #take(content: Parcel['content']): void {
    if (this.#isForgetting) return;
    this.#parcels.push({ content, takenMs: performance.now() });
    this.#heldBytes += typeof content === 'string' ? 0 : content.length;
    if (this.#heldBytes > HELD_BYTES_MAX) this.#from.pause();
    if (this.#timer === undefined) this.flush();
  }

  #give(content: Parcel['content']): void {
    if (content === 'reset') reset(this.#to);
    else if (content === 'end') this.#to.end();
    else {
      this.#heldBytes -= content.length;
      if (!this.#to.write(content)) this.#from.pause();
    }
  }

  #readOn(): void {
    const isFull = this.#to.writableNeedDrain || this.#heldBytes > HELD_BYTES_MAX;
    if (!isFull && this.#from.isPaused()) this.#from.resume();
  }
}
