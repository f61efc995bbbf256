/**
 * Batches the messages of one event loop turn into one frame, so that a thousand responses that
 * complete together cost one send. Nothing waits for a timer.
 */
import { bytePool } from '../../base/encoding/byte-pool';
import type { Link } from '../../base/ports/network';
import { WIRE_LIMITS } from './flow-control';
import { MessageBuffer } from '../../base/protobuf';

const framePool = bytePool();

/** Callbacks before and after a frame is sent. */
export interface CorkHooks {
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
  readonly #hooks: CorkHooks;
  #isScheduled = false;
  readonly #flushIfDue = (): void => {
    if (this.#isScheduled) this.flush();
  };

  constructor(link: Link, hooks: CorkHooks = {}) {
    this.#link = link;
    this.#hooks = hooks;
  }

  /** Schedules a flush for something that was written, or will be in `beforeFlush`. */
  touch(): void {
    if (this.writer.length >= WIRE_LIMITS.frameBytesSoft) {
      this.flush();
      return;
    }
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    if (this.#link.afterInput) this.#link.afterInput(this.#flushIfDue);
    else void Promise.resolve().then(this.#flushIfDue);
  }

  /** Sends what was collected. */
  flush(): void {
    this.#isScheduled = false;
    this.#hooks.beforeFlush?.();
    if (this.writer.length === 0) return;
    const isSent = this.#link.send(this.writer.takePooled(framePool));
    this.#hooks.afterFlush?.(isSent);
  }
}
