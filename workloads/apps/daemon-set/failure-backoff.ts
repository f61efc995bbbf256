/** Spaces out the replacement of a DaemonSet's failed Pods, which a kubelet may reject forever. */
import { backoff } from '../../../base/backoff';

const DELAY_MS = { first: 1000, max: 15 * 60_000 };

/** The delays of one generation of one DaemonSet, per Node. Each failure doubles the delay. */
export class FailureBackoff {
  readonly #nodes = new Map<string, { readonly failedAtMs: number; readonly repeats: number }>();

  /** Returns how long a replacement on the Node must wait. If that is 0, it counts the failure. */
  admit(node: string, nowMs: number): number {
    const { failedAtMs = -Infinity, repeats = 0 } = this.#nodes.get(node) ?? {};
    const delayMs = backoff(DELAY_MS, repeats);
    const elapsedMs = nowMs - failedAtMs;
    if (elapsedMs < delayMs) return delayMs - elapsedMs;
    const hasRecovered = elapsedMs > 2 * DELAY_MS.max;
    this.#nodes.set(node, { failedAtMs: nowMs, repeats: hasRecovered ? 0 : repeats + 1 });
    return 0;
  }
}
