/**
 * `AbortController` for code that runs once for each request. Node makes a signal by changing the
 * prototype of an `EventTarget`, and an abort by an `Event` and an error with its stack: together
 * that is more than all else that a read from memory does (`npm run bench -- api --only=get`).
 *
 * Only for code of our own: functions of node know their own signals by private marks.
 */

type Listener = Parameters<AbortSignal['addEventListener']>[1];

/** Makes a {@link LightAbortSignal} and aborts it. */
export class LightAbortController implements AbortController {
  readonly #signal = new LightAbortSignal();
  readonly signal: AbortSignal = this.#signal;

  abort(reason?: unknown): void {
    this.#signal.abort(reason);
  }
}

/** A signal whose one event is its abort. */
class LightAbortSignal implements AbortSignal {
  onabort: AbortSignal['onabort'] = null;
  #isAborted = false;
  #reason: unknown;
  #listeners: Set<Listener> | undefined;

  get aborted(): boolean {
    return this.#isAborted;
  }

  /** Undefined before the abort; made only if somebody asks and none was given. */
  get reason(): unknown {
    if (!this.#isAborted) return undefined;
    this.#reason ??= new DOMException('This operation was aborted', 'AbortError');
    return this.#reason;
  }

  /** The first call counts. Listeners run before it returns. */
  abort(reason?: unknown): void {
    if (this.#isAborted) return;
    this.#isAborted = true;
    this.#reason = reason;
    const listeners = this.#listeners;
    if (listeners === undefined && this.onabort === null) return;
    this.#listeners = undefined;
    this.dispatchEvent(new Event('abort'), listeners);
  }

  throwIfAborted(): void {
    if (this.#isAborted) throw this.reason;
  }

  addEventListener(type: string, listener: Listener): void {
    if (type !== 'abort' || this.#isAborted) return;
    this.#listeners ??= new Set();
    this.#listeners.add(listener);
  }

  removeEventListener(_type: string, listener: Listener): void {
    this.#listeners?.delete(listener);
  }

  dispatchEvent(event: Event, listeners: Iterable<Listener> = this.#listeners ?? []): boolean {
    this.onabort?.(event);
    for (const listener of listeners) {
      if (typeof listener === 'function') listener(event);
      else listener.handleEvent(event);
    }
    return true;
  }
}
