/**
 * Batches the messages of one event loop turn into one frame, so that a thousand responses that
 * complete together cost one send. A microtask sends it, so nothing waits for a timer.
 */
import type { Link } from '../../base/ports/network';
import { WIRE_LIMITS } from './flow-control';
import { MessageBuffer } from '../../base/protobuf';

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
  readonly #link: () => Link | undefined;
  readonly #hooks: CorkHooks;
  #isScheduled = false;

  constructor(link: () => Link | undefined, hooks: CorkHooks = {}) {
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
    // A microtask, not a timer: it runs after the handlers of all promises settled so far.
    void Promise.resolve().then(() => {
      if (this.#isScheduled) this.flush();
    });
  }

  /** Sends what was collected. */
  flush(): void {
    this.#isScheduled = false;
    this.#hooks.beforeFlush?.();
    if (this.writer.length === 0) return;
    const isSent = this.#link()?.send(this.writer.take()) ?? false;
    this.#hooks.afterFlush?.(isSent);
  }
}
