/**
 * Batches the messages of one event loop turn into one frame, so that a thousand responses that
 * complete together cost one send. Nothing waits for a timer.
 */
import { bytePool } from '../../base/encoding/byte-pool';
import type { Link } from '../../base/ports/network';
import { WIRE_LIMITS } from './flow-control';
import { MessageBuffer } from '../../base/protobuf';

const framePool = bytePool();

/** When a frame is sent, and callbacks before and after that. */
export interface CorkOptions {
  /** Collects until the link's `afterInput`, instead of the next microtask. */
  readonly waitsForInput?: boolean;
  /** The frame is about to be sent: the last moment to add to it. */
  beforeFlush?(): void;
  /** Called after the send. False means that the link rejected the frame, and sent none of it. */
  afterFlush?(isSent: boolean): void;
}

/** The outgoing side of a link. */
export class FrameCork {
  /** Holds the frame being collected. */
  readonly writer = new MessageBuffer();
  readonly #link: Link;
  readonly #options: CorkOptions;
  #isScheduled = false;
  readonly #flushIfDue = (): void => {
    if (this.#isScheduled) this.flush();
  };

  constructor(link: Link, options: CorkOptions = {}) {
    this.#link = link;
    this.#options = options;
  }

  /** Schedules a flush for something that was written, or will be in `beforeFlush`. */
  touch(): void {
    if (this.writer.length >= WIRE_LIMITS.frameBytesSoft) {
      this.flush();
      return;
    }
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    if (this.#options.waitsForInput === true && this.#link.afterInput) {
      this.#link.afterInput(this.#flushIfDue);
    } else void Promise.resolve().then(this.#flushIfDue);
  }

  /** Sends what was collected. */
  flush(): void {
    this.#isScheduled = false;
    this.#options.beforeFlush?.();
    if (this.writer.length === 0) return;
    const isSent = this.#link.send(this.writer.takePooled(framePool));
    this.#options.afterFlush?.(isSent);
  }
}
