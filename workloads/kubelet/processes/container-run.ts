/**
 * One run of a container: its process, hooks, probes and log, from the start to the exit.
 *
 * At the `shared` level a run may begin as a standby, without a process, because another replica
 * has the only one. It is then as ready as that replica, and gets its process when that Pod ends.
 */
import { childSignal } from '../../../base/async/child-signal';
import { delay, type Cancel, type Clock } from '../../../base/ports/clock';
import type { Container, LifecycleHandler, Pod } from '../../../apiserver/controllers';
import { skippedCheck, warning, type Notice } from '../../notices';
import type { ContainerEntry, ContainerProcess } from '../../pod-runtime';
import { containerId } from '../container-id';
import type { ProcessExit, RunView } from '../process-view';
import { COMPLETED, KILLED_EXIT_CODE } from '../simulated-container';
import { execAction } from './exec-action';
import { runHook, skippedActions } from './hooks';
import type { ProbeTarget } from './probe-attempt';
import { runProbes } from './probes';
import type { RunLog } from './run-log';

export interface RunParts {
  readonly pod: Pod;
  readonly spec: Container;
  readonly restartCount: number;
  readonly log: RunLog;
  /** The cluster's clock, for timestamps. Grace periods and probes keep real time. */
  readonly clock: Clock;
  readonly realClock: Clock;
  readonly signal: AbortSignal;
  readonly record: (notice: Notice) => void;
  readonly recordOnce: (notice: Notice) => void;
  /** Called when the view has changed. */
  readonly onChange: () => void;
}

/** The kubelet's limits for logs that serve as the termination message. */
const MESSAGE_LINES_MAX = 80;
const MESSAGE_LENGTH_MAX = 2048;
/** The kubelet's shortest wait between SIGTERM and SIGKILL. */
const GRACE_MS_MIN = 2000;

/** A run that has begun. */
export class ContainerRun implements RunView {
  readonly containerId: string;
  readonly restartCount: number;
  readonly startedMs: number;
  readonly spec: Container;
  readonly log: RunLog;
  /** Resolves after the exit. */
  readonly ended: Promise<void>;
  isCreating = false;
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
  #target: ProbeTarget | undefined;
  #terminatedMs: number | undefined;
  #imposedExit: ProcessExit | undefined;
  #deadline: { readonly atMs: number; readonly cancel: Cancel } | undefined;
  readonly #ended: PromiseWithResolvers<void> = Promise.withResolvers();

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
    this.ended = this.#ended.promise;
  }

  get hasProcess(): boolean {
    return this.#process !== undefined && this.exit === undefined;
  }

  get pid(): number | undefined {
    return this.hasProcess ? this.#process?.pid : undefined;
  }

  get entry(): ContainerEntry | undefined {
    return this.hasProcess ? this.#process?.entry : undefined;
  }

  /** Gives the run its process, and begins to probe it after its postStart hook. */
  attach(
    started: ContainerProcess,
    target: Pick<ProbeTarget, 'podIp' | 'userAgent' | 'connect' | 'skipsReadinessDelay'>,
  ): void {
    // A standby may have been killed while its process started.
    if (this.exit !== undefined) {
      started.signal('SIGKILL');
      return;
    }
    const { spec, realClock, recordOnce } = this.#parts;
    this.#process = started;
    this.holderUid = undefined;
    this.report({ isStarted: false, isReady: false });
    void started.exited.then((exitCode) => this.#end(exitCode));
    const skip = (message: string): void => recordOnce(skippedCheck(message));
    const exec = started.entry && execAction(started.entry, spec, skip);
    if (exec === undefined) for (const notice of skippedActions(spec)) recordOnce(notice);
    this.#target = {
      ...target,
      exec,
      container: spec,
      clock: realClock,
      signal: this.#probing.signal,
    };
    void this.#supervise(this.#target);
  }

  async #supervise(target: ProbeTarget): Promise<void> {
    const { pod, spec, record, onChange } = this.#parts;
    const hook = this.#runHook('PostStart', spec.lifecycle?.postStart);
    if (hook !== undefined) {
      this.isCreating = true;
      if (!(await hook)) {
        this.stop('FailedPostStartHook', pod.spec.terminationGracePeriodSeconds);
        return;
      }
      this.isCreating = false;
      onChange();
    }
    await runProbes(target, {
      onStarted: () => this.report({ isStarted: true, isReady: false }),
      onReadiness: (isReady) => this.report({ isStarted: true, isReady }),
      onFailure: (kind, message) => {
        // k8s: only readiness is still probed while a container stops.
        if (this.#deadline !== undefined && kind !== 'Readiness') return;
        record(warning('Unhealthy', message));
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

  /** Resolves with whether the hook succeeded. Undefined if there is none to run. */
  #runHook(name: string, handler: LifecycleHandler | undefined): Promise<boolean> | undefined {
    if (handler === undefined || this.#target?.exec === undefined) return undefined;
    return runHook(handler, this.#target).then((cause) => {
      // k8s: the Event omits the cause, because a hook's output may hold secrets.
      if (cause !== undefined)
        this.#parts.record(warning(`Failed${name}Hook`, `${name}Hook failed`));
      return cause === undefined;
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
   * Sends SIGTERM once the preStop hook and the `earlier` runs have ended, and SIGKILL after the
   * grace period. A further call can only shorten that period.
   */
  stop(message: string, graceSeconds = 0, earlier: readonly ContainerRun[] = []): void {
    if (this.exit !== undefined) return;
    const { spec, realClock, record } = this.#parts;
    const graceMs = graceSeconds * 1000;
    const atMs = realClock.monotonicMs() + graceMs;
    const known = this.#deadline;
    if (known !== undefined && known.atMs <= atMs) return;
    known?.cancel();
    this.#deadline = { atMs, cancel: realClock.after(graceMs, () => void this.#endGrace()) };
    if (known !== undefined) return;
    record({ type: 'normal', reason: 'Killing', message });
    if (this.#process === undefined) {
      this.#end(0);
      return;
    }
    const hook = graceMs > 0 ? this.#runHook('PreStop', spec.lifecycle?.preStop) : undefined;
    void Promise.all([hook, ...earlier.map(({ ended }) => ended)]).then(() => this.#terminate());
  }

  /** Sends SIGTERM once, and returns the time of that. */
  #terminate(): number {
    if (this.hasProcess && this.#terminatedMs === undefined) this.#process?.signal('SIGTERM');
    return (this.#terminatedMs ??= this.#parts.realClock.monotonicMs());
  }

  /** k8s: a process gets SIGTERM even if its hook has used up the grace period. */
  async #endGrace(): Promise<void> {
    const { realClock } = this.#parts;
    const leftMs = this.#terminate() + GRACE_MS_MIN - realClock.monotonicMs();
    if (leftMs > 0) await delay(realClock, leftMs, this.#probing.signal);
    this.kill();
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
    this.isCreating = this.isStarted = this.isReady = false;
    this.#ended.resolve();
    onChange();
  }
}
