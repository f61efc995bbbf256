/**
 * The probes of one run. They keep real time, so an advance of the cluster's clock neither skips an
 * initial delay nor uses up a failure threshold.
 *
 *   startup passes ─┬─> readiness: passes <─> fails
 *         │         └─> liveness ── fails ──> the container is stopped
 *         └───────────────────────── fails ──> the container is stopped
 */
import { delay } from '../../../base/ports/clock';
import type { Probe } from '../../../apiserver/controllers';
import { attemptProbe, type ProbeTarget } from './probe-attempt';

/** The kinds of probes, spelled as in Events. */
export type ProbeKind = 'Startup' | 'Readiness' | 'Liveness';

/** Receives the results. */
export interface ProbeListener {
  onStarted(): void;
  onReadiness(isReady: boolean): void;
  /** A single attempt has failed, or could not be made. */
  onFailure(kind: ProbeKind, message: string): void;
  /** The container must be stopped. */
  onDead(kind: ProbeKind, probe: Probe): void;
}

/** Until a new process first passes, it is asked this often, so a test need not wait a period. */
const EAGER_INTERVAL_MS = 250;
const EAGER_EXEC_INTERVAL_MS = 1000;
const EAGER_MS_MAX = 30_000;

/** Runs until the target's signal aborts. Without probes, it reports before it returns. */
export async function runProbes(target: ProbeTarget, listener: ProbeListener): Promise<void> {
  const { startupProbe, readinessProbe, livenessProbe } = target.container;
  const prober = { target, listener, startedMs: target.clock.monotonicMs() };
  if (startupProbe !== undefined) {
    const { value: hasPassed } = await verdicts('Startup', startupProbe, prober).next();
    if (hasPassed === false) listener.onDead('Startup', startupProbe);
    if (hasPassed !== true) return;
  }
  listener.onStarted();
  await Promise.all([watchReadiness(readinessProbe, prober), watchLiveness(livenessProbe, prober)]);
}

interface Prober {
  readonly target: ProbeTarget;
  readonly listener: ProbeListener;
  readonly startedMs: number;
}

async function watchReadiness(probe: Probe | undefined, prober: Prober): Promise<void> {
  if (probe === undefined) {
    prober.listener.onReadiness(true);
    return;
  }
  for await (const isReady of verdicts('Readiness', probe, prober))
    prober.listener.onReadiness(isReady);
}

async function watchLiveness(probe: Probe | undefined, prober: Prober): Promise<void> {
  if (probe === undefined) return;
  for await (const isAlive of verdicts('Liveness', probe, prober)) {
    if (!isAlive) {
      prober.listener.onDead('Liveness', probe);
      return;
    }
  }
}

/** Yields the result of each attempt that reaches its threshold. */
async function* verdicts(
  kind: ProbeKind,
  probe: Probe,
  { target, listener, startedMs }: Prober,
): AsyncGenerator<boolean, undefined> {
  const { clock, signal } = target;
  const { initialDelaySeconds = 0, periodSeconds = 10 } = probe;
  const { successThreshold = 1, failureThreshold = 3 } = probe;
  const firstMs = Math.max(startedMs + initialDelaySeconds * 1000, clock.monotonicMs());
  // A kubelet's first attempt comes up to a period after the start, so no earlier failure counts.
  let dueMs = Math.max(firstMs, startedMs + periodSeconds * 1000);
  let eagerUntilMs = kind === 'Liveness' ? -Infinity : firstMs + EAGER_MS_MAX;
  const eagerFromMs = target.skipsReadinessDelay === true ? clock.monotonicMs() : firstMs;
  let nextMs = kind === 'Liveness' ? dueMs : eagerFromMs;
  let streak = { hasPassed: false, length: 0 };
  const isOver = (): boolean => signal.aborted;
  for (;;) {
    await delay(clock, nextMs - clock.monotonicMs(), signal);
    if (isOver()) return;
    const cause = await attemptProbe(probe, target).catch((error: unknown) => error as Error);
    if (isOver()) return;
    if (typeof cause === 'object') {
      // k8s: this counts towards no threshold, so a missing program restarts nothing.
      listener.onFailure(
        kind,
        `${kind} probe errored and resulted in unknown state: ${cause.message}`,
      );
      nextMs = clock.monotonicMs() + periodSeconds * 1000;
      continue;
    }
    const hasPassed = cause === undefined;
    if (hasPassed || nextMs >= dueMs) {
      dueMs = Math.max(nextMs + periodSeconds * 1000, clock.monotonicMs());
      streak = { hasPassed, length: streak.hasPassed === hasPassed ? streak.length + 1 : 1 };
      if (hasPassed) eagerUntilMs = -Infinity;
      else listener.onFailure(kind, `${kind} probe failed: ${cause}`);
      if (streak.length >= (hasPassed ? successThreshold : failureThreshold)) yield hasPassed;
    }
    const eagerMs = clock.monotonicMs() + (probe.exec ? EAGER_EXEC_INTERVAL_MS : EAGER_INTERVAL_MS);
    nextMs = eagerMs < eagerUntilMs ? Math.min(eagerMs, dueMs) : dueMs;
  }
}
