/**
 * Delays the rejection of replicas. Their controller replaces each at once, so every further one
 * waits twice as long. A StatefulSet deletes its failed Pods, so these cannot be counted instead.
 */
import { controllerOf, type Pod } from '../../apiserver/controllers';
import { parseTime } from '../../apiserver/machinery/time';
import { REPLICA_LIFE_MS_MIN } from './simulated-container';

const DELAY_MS_MAX = 60_000;
/** An owner that has had no rejection for this long starts with the shortest delay again. */
const QUIET_MS = 2 * DELAY_MS_MAX;

export class RejectionPace {
  /** By the owner's uid. */
  readonly #streaks = new Map<string, { readonly firstMs: number; readonly lastMs: number }>();

  /** When a Pod that does not fit is to be rejected. */
  dueMs(pod: Pod, nowMs: number): number {
    const owner = controllerOf(pod);
    if (owner === undefined || pod.spec.restartPolicy !== 'Always') return 0;
    for (const [uid, { lastMs }] of this.#streaks) {
      if (nowMs - lastMs > QUIET_MS) this.#streaks.delete(uid);
    }
    const createdMs = parseTime(pod.metadata.creationTimestamp) ?? 0;
    const { firstMs = createdMs } = this.#streaks.get(owner.uid) ?? {};
    this.#streaks.set(owner.uid, { firstMs, lastMs: nowMs });
    const ageMs = Math.max(0, createdMs - firstMs);
    return createdMs + Math.min(REPLICA_LIFE_MS_MIN + ageMs, DELAY_MS_MAX);
  }
}
