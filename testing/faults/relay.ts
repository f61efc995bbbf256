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

/** Data in transit: bytes, or the end of the connection. */
interface Parcel {
  readonly content: Buffer | 'end' | 'reset';
  readonly dueMs: number;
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
  /** When the data in transit will have gone over a slow line. */
  #lineFreeMs = 0;
  #timer: NodeJS.Timeout | undefined;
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

  /** Delivers the data that is due, and sets a timer for the rest. */
  flush(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    if (this.#flow().isHeld) return;
    const nowMs = performance.now();
    for (let parcel = this.#parcels[0]; parcel !== undefined; parcel = this.#parcels[0]) {
      if (parcel.dueMs > nowMs) {
        this.#timer = setTimeout(() => this.flush(), parcel.dueMs - nowMs);
        break;
      }
      this.#parcels.shift();
      this.#give(parcel.content);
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
    const { delayMs, bytesPerSecond } = this.#flow();
    const nowMs = performance.now();
    const bytes = typeof content === 'string' ? 0 : content.length;
    this.#lineFreeMs = Math.max(this.#lineFreeMs, nowMs) + (bytes / bytesPerSecond) * 1_000;
    const dueMs = Math.max(this.#lineFreeMs + delayMs, this.#parcels.at(-1)?.dueMs ?? 0);
    this.#parcels.push({ content, dueMs });
    this.#heldBytes += bytes;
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
