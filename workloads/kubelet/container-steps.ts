/**
 * The state machine of one container. Pure: its whole state is its ContainerStatus.
 *
 *   waiting ──> running ──> terminated ──> running (restart)
 *    ▲   │                      │             ▲
 *    └───┘ image or             └─> waiting ──┘
 *          configuration error      (CrashLoopBackOff)
 *
 * A step makes at most one transition, so that watchers see each state. Events belong to
 * transitions, so a step that changes nothing has none.
 *
 * A container that runs as a process takes the same path, but its step only orders a start or a
 * stop. The transition follows in a later step, once the process has made it.
 */
import { fullName, repositoryOf } from '../../base/encoding/image-names';
import type { ContainerStateTerminated, ContainerStatus } from '../../apiserver/controllers';
import { formatTime, parseTime } from '../../apiserver/machinery/time';
import { containerId, digestOf, startedMsOf } from './container-id';
import { runOf, type ProcessOrder, type RunView } from './process-view';
import { presenceEvents, pullWait } from './pull-steps';
import type { Referenced } from './references';
import { restartsToResize } from './resize';
import {
  backoffMs,
  COMPLETED,
  endsReplica,
  hasRestartRule,
  isFailing,
  isRestarted,
  KILLED_EXIT_CODE,
  plannedExit,
  podLabel,
  REPLICA_LIFE_MS_MIN,
  showsSpecImage,
  type Exit,
  type PlannedExit,
  type PodEvent,
  type SimulatedContainer,
} from './simulated-container';
import { startProblem, type StartProblem } from './start-problems';

/** A container with its next status. */
export interface Step extends SimulatedContainer {
  readonly events?: readonly PodEvent[];
  /** When time alone causes the next transition. */
  readonly dueMs?: number;
  readonly order?: ProcessOrder;
  /** Whether its process has just exited to make way for one with a changed spec. */
  readonly isBeingReplaced?: boolean;
}

/** What a step depends on besides the container. */
export interface Surroundings {
  readonly nowMs: number;
  readonly objects: Referenced;
}

/** Advances a container whose turn to run has come. */
export function stepContainer(container: SimulatedContainer, around: Surroundings): Step {
  const { state, lastState } = container.status;
  if (container.process?.run?.isCreating === true) {
    const last = endReplacedRun(container)?.status.state?.terminated;
    return last === undefined ? container : wait(container, last, CREATING);
  }
  if (state?.running !== undefined) {
    return showNewRun(container, around.nowMs) ?? keepRunning(container, around);
  }
  if (state?.terminated !== undefined && !isRestarted(container, state.terminated.exitCode)) {
    return container;
  }
  const last = state?.terminated ?? lastState?.terminated;
  return (
    showNewRun(container, around.nowMs) ??
    (last && backOff(container, last, around.nowMs)) ??
    start(container, last, around)
  );
}

const CREATING: StartProblem = { reason: 'ContainerCreating', message: '', events: [] };

/** Undefined unless the status still shows a process as running whose successor has started. */
function endReplacedRun(container: SimulatedContainer): Step | undefined {
  const { state, containerID } = container.status;
  const { exit, containerId: previousId } = container.process?.previousRun ?? {};
  const isShown = state?.running !== undefined && previousId === containerID;
  return isShown && exit !== undefined ? terminate(container, exit, exit.atMs) : undefined;
}

/** Undefined unless a process has started that the status does not show yet. */
function showNewRun(container: SimulatedContainer, nowMs: number): Step | undefined {
  const ended = endReplacedRun(container);
  if (ended !== undefined) return showNewRun(ended, nowMs);
  const { state, lastState } = container.status;
  const last = state?.terminated ?? lastState?.terminated;
  const run = state?.running === undefined ? container.process?.run : undefined;
  if (run?.restartCount !== nextRestartCount(container, last)) return undefined;
  const begun = begin(container, last, run, nowMs);
  if (run.exit?.reason !== 'StartError') return begun;
  const message = `Error: ${run.exit.message ?? ''}`;
  const events = (begun.events ?? []).map((event): PodEvent =>
    event.reason === 'Started' ? { type: 'warning', reason: 'Failed', message } : event,
  );
  return { ...terminate(begun, run.exit, run.exit.atMs), events };
}

/** Ends a container for good, because its Pod ends. `exit` applies if it is running. */
export function stopContainer(container: SimulatedContainer, exit: Exit, nowMs: number): Step {
  const { status, spec } = container;
  const message = `Stopping container ${spec.name}`;
  const begun = showNewRun(container, nowMs);
  if (begun !== undefined) return { ...begun, order: { kind: 'stop', message } };
  if (status.state?.terminated !== undefined) return container;
  if (status.state?.running !== undefined) {
    const run = runOf(container);
    if (run?.exit !== undefined) return terminate(container, run.exit, run.exit.atMs);
    if (run !== undefined) return { ...probe(container, nowMs), order: { kind: 'stop', message } };
    const events = [normal('Killing', message)];
    return { ...terminate(container, exit, nowMs), events };
  }
  const terminated = status.lastState?.terminated ?? {
    exitCode: KILLED_EXIT_CODE,
    reason: 'ContainerStatusUnknown',
    message: 'The container could not be located when the pod was terminated',
  };
  return { ...container, status: { ...status, state: { terminated }, lastState: {} } };
}

function keepRunning(container: SimulatedContainer, around: Surroundings): Step {
  const { spec, status } = container;
  const { nowMs } = around;
  const run = runOf(container);
  const hasNewImage = !showsSpecImage(container);
  if (hasNewImage || restartsToResize(spec, status)) {
    const cause = hasNewImage ? 'definition changed, will be restarted' : 'resize requires restart';
    const message = `Container ${spec.name} ${cause}`;
    if (run !== undefined && run.exit === undefined)
      return { ...container, order: { kind: 'stop', message } };
    const stopped = terminate(container, run?.exit ?? COMPLETED, nowMs);
    const step = start(stopped, stopped.status.state?.terminated, around);
    if (run !== undefined) return { ...step, isBeingReplaced: true };
    return { ...step, events: [normal('Killing', message), ...(step.events ?? [])] };
  }
  if (run?.exit !== undefined) return terminate(container, run.exit, run.exit.atMs);
  const exit = plannedExit(container, status.restartCount);
  const isOver = exit !== undefined && nowMs >= exitMs(container, exit);
  if (isOver && run !== undefined) return { ...container, order: { kind: 'kill', exit } };
  return isOver ? terminate(container, exit, nowMs) : probe(container, nowMs);
}

/** When a running container exits. */
function exitMs(container: SimulatedContainer, exit: PlannedExit | undefined): number {
  if (exit === undefined) return Infinity;
  const runMsMin = endsReplica(container, exit) ? REPLICA_LIFE_MS_MIN : 0;
  return startedMsOf(container.status) + Math.max(exit.afterMs, runMsMin);
}

/** Sets the readiness of a running container. */
function probe(container: SimulatedContainer, nowMs: number): Step {
  const { spec, status, rule, role } = container;
  const startedMs = startedMsOf(status);
  const exit = plannedExit(container, status.restartCount);
  const readyMs = rule?.action === 'slow-start' ? startedMs + rule.ms : -Infinity;
  const isStarting = nowMs < readyMs;
  // Even an instant of readiness would let a rollout of a crashing image proceed.
  const exitsAtOnce =
    exit?.afterMs === 0 &&
    (exit.exitCode !== 0 || isRestarted(container, 0) || endsReplica(container, exit));
  const isServing = role === 'app' || role === 'sidecar';
  const { isReady = true, isStarted = true } = runOf(container) ?? {};
  const ready =
    isReady && isServing && !isStarting && !exitsAtOnce && rule?.action !== 'never-ready';
  const started = isStarted && !exitsAtOnce && !(isStarting && spec.startupProbe !== undefined);
  return {
    ...container,
    status: { ...status, ready, started },
    events: rule?.action === 'never-ready' && status.ready ? [UNHEALTHY] : [],
    dueMs: Math.min(isStarting ? readyMs : Infinity, exitMs(container, exit)),
  };
}

const UNHEALTHY: PodEvent = {
  type: 'warning',
  reason: 'Unhealthy',
  message: 'Readiness probe failed: simulated by a never-ready rule',
};

const IGNORED: PodEvent = {
  type: 'warning',
  reason: 'NotSimulated',
  message: 'keelson ignores the restart rule RestartAllContainers',
};

function terminate(container: SimulatedContainer, exit: Exit, nowMs: number): Step {
  const { status, role } = container;
  const terminated = {
    exitCode: exit.exitCode,
    reason: exit.reason,
    message: exit.message,
    startedAt: status.state?.running?.startedAt,
    finishedAt: formatTime(nowMs),
    containerID: status.containerID,
  };
  const ready = role === 'init' && exit.exitCode === 0;
  const events = hasRestartRule(container, 'RestartAllContainers', exit.exitCode) ? [IGNORED] : [];
  return {
    ...container,
    status: { ...status, state: { terminated }, ready, started: false },
    events,
  };
}

/** Undefined if the container may restart now. Unlike a kubelet, this knows when a fix has come. */
function backOff(
  container: SimulatedContainer,
  last: ContainerStateTerminated,
  nowMs: number,
): Step | undefined {
  const { pod, spec, status } = container;
  const wouldRepeat =
    last.exitCode === 0
      ? plannedExit(container, status.restartCount + 1) !== undefined
      : isFailing(container);
  const delayMs = backoffMs(container.process?.backoffCount ?? status.restartCount, last);
  const dueMs = (parseTime(last.finishedAt ?? '') ?? 0) + delayMs;
  const mayRepeat = wouldRepeat || container.process?.isMapped === true;
  if (!mayRepeat || !showsSpecImage(container) || nowMs >= dueMs) return undefined;
  const seconds = delayMs / 1000;
  const delay = seconds < 60 ? `${seconds}s` : `${Math.floor(seconds / 60)}m${seconds % 60}s`;
  const event = `Back-off restarting failed container ${spec.name} in pod ${podLabel(pod)}`;
  const problem: StartProblem = {
    reason: 'CrashLoopBackOff',
    message: `back-off ${delay} restarting failed container=${spec.name} pod=${podLabel(pod)}`,
    events: [{ type: 'warning', reason: 'BackOff', message: event }],
  };
  return { ...wait(container, last, problem), dueMs };
}

function wait(
  container: SimulatedContainer,
  last: ContainerStateTerminated | undefined,
  { reason, message, events }: StartProblem,
): Step {
  const { status, spec } = container;
  const known = status.state?.waiting;
  return {
    ...container,
    status: {
      ...status,
      image: spec.image ?? '',
      state: { waiting: { reason, message } },
      lastState: { terminated: last },
      ready: false,
      started: false,
    },
    events: known?.reason === reason && known.message === message ? [] : events,
  };
}

function start(
  container: SimulatedContainer,
  last: ContainerStateTerminated | undefined,
  { nowMs, objects }: Surroundings,
): Step {
  const restartCount = nextRestartCount(container, last);
  const pull = pullWait(container, restartCount, nowMs);
  if (pull?.kind === 'failed') return { ...wait(container, last, pull.problem), dueMs: pull.dueMs };
  if (pull?.kind === 'pulling') return beforeRun(container, last);
  if (pull?.kind === 'pull') {
    return { ...beforeRun(container, last), order: { kind: 'pull', restartCount } };
  }
  const problem = startProblem(container, objects);
  if (problem !== undefined) return wait(container, last, problem);
  if (container.process?.isMapped === true) return orderStart(container, last);
  const id = containerId(
    `${container.pod.metadata.uid}/${container.spec.name}/${restartCount}`,
    nowMs,
  );
  const run = { spec: container.spec, containerId: id, restartCount, startedMs: nowMs };
  return begin(container, last, run, nowMs);
}

function nextRestartCount(
  { status }: SimulatedContainer,
  last: ContainerStateTerminated | undefined,
): number {
  return status.restartCount + (last === undefined ? 0 : 1);
}

function orderStart(
  container: SimulatedContainer,
  last: ContainerStateTerminated | undefined,
): Step {
  const order = { kind: 'start', restartCount: nextRestartCount(container, last) } as const;
  const message = container.process?.problem;
  if (message !== undefined) {
    const events = [{ type: 'warning', reason: 'Failed', message: `Error: ${message}` } as const];
    return { ...wait(container, last, { reason: 'CreateContainerError', message, events }), order };
  }
  return { ...beforeRun(container, last), order };
}

/** The state of a container whose next run is being prepared. */
function beforeRun(
  container: SimulatedContainer,
  last: ContainerStateTerminated | undefined,
): Step {
  const exitCode = container.status.state?.terminated?.exitCode;
  if (exitCode === undefined || isRestarted(container, exitCode)) return container;
  // Its spec has changed. Left terminated, it would end the Pod.
  return wait(container, last, CREATING);
}

function begin(
  container: SimulatedContainer,
  last: ContainerStateTerminated | undefined,
  run: Pick<RunView, 'spec' | 'containerId' | 'restartCount' | 'startedMs'>,
  nowMs: number,
): Step {
  const { rule } = container;
  const { name, image = '' } = run.spec;
  const loaded = container.image?.kind === 'loaded' ? container.image : undefined;
  const digest = loaded?.id ?? `sha256:${digestOf(image)}`;
  const full = fullName(image);
  const pinned = full.includes('@') ? full : `${repositoryOf(full)}@${digest}`;
  const status: ContainerStatus = {
    name,
    image: full,
    imageID: loaded?.pulledAs ?? pinned,
    containerID: run.containerId,
    restartCount: run.restartCount,
    state: { running: { startedAt: formatTime(run.startedMs) } },
    lastState: { terminated: last },
    ready: false,
  };
  const events = [
    ...presenceEvents(container, image, run.restartCount),
    normal('Created', `Created container: ${name}`),
    normal('Started', `Started container ${name}`),
    ...(container.image?.kind === 'simulated'
      ? [normal('Simulated', `Nothing runs: image "${image}" is neither loaded nor mapped`)]
      : []),
    ...(rule?.action === 'never-ready' ? [UNHEALTHY] : []),
  ];
  return { ...probe({ ...container, status }, nowMs), events };
}

function normal(reason: string, message: string): PodEvent {
  return { type: 'normal', reason, message };
}
