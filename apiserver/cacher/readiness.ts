/**
 * Whether a cache can serve (K21).
 *
 *   pending ──filled──▶ ready ──history lost──▶ pending
 *      └──────────stop──────────▶ stopped ◀──────┘ (also from ready)
 */
import { Condition } from '../../base/async/condition';

/** A readiness state that callers can wait for. */
export class Readiness {
  #state: 'pending' | 'ready' | 'stopped' = 'pending';
  readonly #changed = new Condition();

  get isReady(): boolean {
    return this.#state === 'ready';
  }

  get isStopped(): boolean {
    return this.#state === 'stopped';
  }

  setReady(): void {
    if (this.#state === 'stopped') return;
    this.#state = 'ready';
    this.#changed.notify();
  }

  setPending(): void {
    if (this.#state === 'ready') this.#state = 'pending';
  }

  stop(): void {
    this.#state = 'stopped';
    this.#changed.notify();
  }

  /** Resolves when ready; rejects when stopped or aborted before. */
  async whenReady(signal?: AbortSignal): Promise<void> {
    while (!this.isReady) {
      if (signal?.aborted === true) throw new Error('The wait for the watch cache was aborted');
      if (this.isStopped) throw new Error('The watch cache was stopped');
      await this.#changed.until(() => this.#state !== 'pending', signal);
    }
  }
}
