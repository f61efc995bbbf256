/**
 * The send queue of a slow link (N5). Heartbeats, votes and responses go ahead of all appends and
 * proposals. On overflow, those are dropped first, newest first: they will be resent, and the
 * member needs the older ones next.
 */
import { mark } from '../../base/mark';
import type { Message } from '../core';
import { messageBytes } from './codec';

/** Bounds of one queue. */
export interface OutboundLimits {
  readonly bytesMax: number;
  readonly messagesMax: number;
}

interface Waiting {
  readonly message: Message;
  readonly bytes: number;
}

/** Whether a message carries entries or proposals: large, and sent again if it is lost. */
export function isBulk(message: Message): boolean {
  return message.kind === 'appendEntries' || message.kind === 'propose';
}

/** The queue of one peer. */
export class OutboundQueue {
  readonly #limits: OutboundLimits;
  /** Invariant: no other message follows a bulk one. */
  #waiting: Waiting[] = [];
  #bytes = 0;

  constructor(limits: OutboundLimits) {
    this.#limits = limits;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get length(): number {
    return this.#waiting.length;
  }

  /** Queues a message; returns how many were dropped to make room, possibly including it. */
  push(message: Message): number {
    const bytes = messageBytes(message);
    const firstBulk = isBulk(message)
      ? -1
      : this.#waiting.findIndex((each) => isBulk(each.message));
    this.#waiting.splice(firstBulk < 0 ? this.length : firstBulk, 0, { message, bytes });
    this.#bytes += bytes;
    let dropped = 0;
    while (this.#isOver()) {
      this.#dropOne();
      dropped += 1;
    }
    return dropped;
  }

  /** Takes at least one message, and more while they fit. */
  take(bytesMax: number, messagesMax: number): Message[] {
    let size = 0;
    let count = 0;
    for (const { bytes } of this.#waiting) {
      if (count > 0 && (size + bytes > bytesMax || count >= messagesMax)) break;
      size += bytes;
      count += 1;
    }
    this.#bytes -= size;
    return this.#waiting.splice(0, count).map(({ message }) => message);
  }

  /** Drops everything; returns how many there were. */
  clear(): number {
    const count = this.#waiting.length;
    this.#waiting = [];
    this.#bytes = 0;
    return count;
  }

  #isOver(): boolean {
    const { bytesMax, messagesMax } = this.#limits;
    // One message alone always fits, whatever its size: frames are bounded elsewhere.
    return this.length > 1 && (this.#bytes > bytesMax || this.length > messagesMax);
  }

  #dropOne(): void {
    const { message, bytes } = this.#waiting.pop() as Waiting;
    mark(
      isBulk(message) ? 'newest append dropped from queue' : 'control message dropped from queue',
    );
    this.#bytes -= bytes;
  }
}
