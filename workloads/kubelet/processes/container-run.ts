/**
 * One run of a container: its process, probes and log, from the start to the exit.
 *
 * At the `shared` level a run may begin as a standby, without a process, because another replica
 * has the only one. It is then as ready as that replica, and gets its process when that Pod ends.
 */
import { childSignal } from '../../../base/async/child-signal';
import type { Cancel, Clock } from '../../../base/ports/clock';
import type { Container, Pod } from '../../../apiserver/controllers';
import type { Notice } from '../../notices';
import type { ContainerProcess } from '../../pod-runtime';
import { containerId } from '../container-id';
import type { ProcessExit, RunView } from '../process-view';
import { COMPLETED, KILLED_EXIT_CODE } from '../simulated-container';
import type { ProbeTarget } from './probe-attempt';
import { runProbes } from './probes';
import type { RunLog } from './run-log';

/** What a run belongs to. */
export interface RunParts {
  readonly pod: Pod;
  readonly spec: Container;
  readonly restartCount: number;
  readonly log: RunLog;
  /** The cluster's, for timestamps. Grace periods and probes keep real time. */
  readonly clock: Clock;
  readonly realClock: Clock;
  readonly signal: AbortSignal;
  readonly record: (notice: Notice) => void;
  /** Called when the view has changed. */
  readonly onChange: () => void;
}

/** The kubelet's limits for logs that serve as the termination message. */
const MESSAGE_LINES_MAX = 80;
const MESSAGE_LENGTH_MAX = 2048;
/** The kubelet's shortest wait between SIGTERM and SIGKILL. */
const GRACE_SECONDS_MIN = 2;

/** A run that has begun. */
export class ContainerRun implements RunView {
  readonly containerId: string;
  readonly restartCount: number;
  readonly startedMs: number;
  readonly spec: Container;
  readonly log: RunLog;
  /** Resolves after the exit. */
  readonly ended: Promise<void>;
  isStarted = false;
  isReady = false;
  exit: RunView['exit'];
  /** For a standby: the uid of the Pod that has the process. */
  holderUid: string | undefined;
  /** Whether a test has killed it, which does not count towards the backoff. */
  wasKilled = false;
  readonly #parts: RunParts;
  readonly #probing: ReturnType<typeof childSignal>;
  #process: ContainerProcess | undefined;
  #imposedExit: ProcessExit | undefined;
  #deadline: { readonly atMs: number; readonly cancel: Cancel } | undefined;
  #onEnded: () => void = () => undefined;

  constructor(parts: RunParts) {
    const { pod, spec, restartCount } = parts;
    this.#parts = parts;
    this.spec = spec;
    this.log = parts.log;
    this.restartCount = restartCount;
    this.startedMs = parts.clock.wallMs();
    this.containerId = containerId(
      `${pod.metadata.uid}/${spec.name}/${restartCount}`,
      this.startedMs,
    );
    this.#probing = childSignal(parts.signal);
    this.ended = new Promise((resolve) => (this.#onEnded = resolve));
  }

  get hasProcess(): boolean {
    return this.#process !== undefined && this.exit === undefined;
  }

  get pid(): number | undefined {
    return this.hasProcess ? this.#process?.pid : undefined;
  }

  /** Gives the run its process, and begins to probe it. */
  attach(
    started: ContainerProcess,
    target: Pick<ProbeTarget, 'podIp' | 'userAgent' | 'connect' | 'skipsReadinessDelay'>,
  ): void {
    // A standby may have been killed while its process started.
    if (this.exit !== undefined) {
      started.signal('SIGKILL');
      return;
    }
    const { pod, spec, realClock, record } = this.#parts;
    this.#process = started;
    this.holderUid = undefined;
    this.report({ isStarted: false, isReady: false });
    void started.exited.then((exitCode) => this.#end(exitCode));
    const probed = { ...target, container: spec, clock: realClock, signal: this.#probing.signal };
    void runProbes(probed, {
      onStarted: () => this.report({ isStarted: true, isReady: false }),
      onReadiness: (isReady) => this.report({ isStarted: true, isReady }),
      onFailure: (kind, cause) => {
        // k8s: only readiness is still probed while a container stops.
        if (this.#deadline !== undefined && kind !== 'Readiness') return;
        record({ type: 'warning', reason: 'Unhealthy', message: `${kind} probe failed: ${cause}` });
      },
      onDead: (kind, probe) => {
        if (this.#deadline !== undefined) return;
        this.stop(
          `Container ${spec.name} failed ${kind.toLowerCase()} probe, will be restarted`,
          probe.terminationGracePeriodSeconds ?? pod.spec.terminationGracePeriodSeconds,
        );
      },
    });
  }

  /** Sets the results of the probes. */
  report({ isStarted, isReady }: Pick<RunView, 'isStarted' | 'isReady'>): void {
    if (this.exit !== undefined || (isStarted === this.isStarted && isReady === this.isReady))
      return;
    this.isStarted = isStarted;
    this.isReady = isReady;
    this.#parts.onChange();
  }

  /**
   * Sends SIGTERM once the `earlier` runs have ended, and SIGKILL after the grace period. A further
   * call can only shorten that period.
   */
  stop(message: string, graceSeconds = 0, earlier: readonly ContainerRun[] = []): void {
    if (this.exit !== undefined) return;
    const { realClock, record } = this.#parts;
    const graceMs = Math.max(graceSeconds, GRACE_SECONDS_MIN) * 1000;
    const atMs = realClock.monotonicMs() + graceMs;
    const known = this.#deadline;
    if (known !== undefined && known.atMs <= atMs) return;
    known?.cancel();
    this.#deadline = { atMs, cancel: realClock.after(graceMs, () => this.kill()) };
    if (known !== undefined) return;
    record({ type: 'normal', reason: 'Killing', message });
    if (this.#process === undefined) {
      this.#end(0);
      return;
    }
    void Promise.all(earlier.map(({ ended }) => ended)).then(() => {
      if (this.hasProcess) this.#process?.signal('SIGTERM');
    });
  }

  /** Sends SIGKILL. The run then reports `exit` in place of its own. */
  kill(exit?: ProcessExit): void {
    if (this.exit !== undefined) return;
    this.#imposedExit ??= exit;
    if (this.#process === undefined) this.#end(KILLED_EXIT_CODE);
    else this.#process.signal('SIGKILL');
  }

  #end(exitCode: number): void {
    const { spec, log, clock, onChange } = this.#parts;
    this.#probing.end();
    this.#deadline?.cancel();
    log.end();
    const usesLog = exitCode !== 0 && spec.terminationMessagePolicy === 'FallbackToLogsOnError';
    const logged = usesLog ? log.tail(MESSAGE_LINES_MAX).slice(-MESSAGE_LENGTH_MAX) : undefined;
    const message = this.#process?.terminationMessage?.() || logged;
    const own = { ...(exitCode === 0 ? COMPLETED : { exitCode, reason: 'Error' }), message };
    this.exit = { ...(this.#imposedExit ?? own), atMs: clock.wallMs() };
    this.holderUid = undefined;
    this.isStarted = this.isReady = false;
    this.#onEnded();
    onChange();
  }
}
