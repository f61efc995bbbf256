/** Spaces out the replacement of a DaemonSet's failed Pods, which a kubelet may reject forever. */

const FIRST_DELAY_MS = 1000;
const DELAY_MS_MAX = 15 * 60_000;

/** The delays of one generation of one DaemonSet, per Node. Each failure doubles the delay. */
export class FailureBackoff {
  readonly #nodes = new Map<string, { readonly failedAtMs: number; readonly delayMs: number }>();

  /** Returns how long a replacement on the Node must wait. If that is 0, it counts the failure. */
  admit(node: string, nowMs: number): number {
    const { failedAtMs = -Infinity, delayMs = 0 } = this.#nodes.get(node) ?? {};
    const elapsedMs = nowMs - failedAtMs;
    if (elapsedMs < delayMs) return delayMs - elapsedMs;
    const hasRecovered = elapsedMs > 2 * DELAY_MS_MAX;
    const nextMs = hasRecovered ? FIRST_DELAY_MS : Math.min(2 * delayMs, DELAY_MS_MAX);
    this.#nodes.set(node, { failedAtMs: nowMs, delayMs: nextMs });
    return 0;
  }
}
