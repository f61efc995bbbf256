/** A Pod's next status, as a pure function of the Pod, the rules, its references and the time. */
import {
  conditionOf,
  type Pod,
  type PodCondition,
  type PodStatus,
} from '../../apiserver/controllers';
import { formatTime, parseTime } from '../../apiserver/machinery/time';
import { withConditions } from '../pod-conditions';
import type { PodRules } from '../rules';
import type { Refusal } from './admission';
import { containerConditions, hasInitialized, hasRun } from './conditions';
import { stepContainer, stopContainer, type Step, type Surroundings } from './container-steps';
import { reportedStatus } from './normalized-status';
import { withoutLostRuns } from './lost-processes';
import { volumeProblem } from './references';
import {
  COMPLETED,
  containersOf,
  isRestarted,
  KILLED_EXIT_CODE,
  runsToCompletion,
  type Exit,
  type PodEvent,
  type SimulatedContainer,
} from './simulated-container';
import type { AccessProblem } from './volume-access';

/** What {@link stepPod} depends on besides the Pod. */
export interface PodSurroundings extends Surroundings {
  readonly rules: PodRules;
  readonly hostIp: string;
  /** Called if the Pod needs an address. Undefined if none is free. */
  readonly allocateIp: () => string | undefined;
  /** What the Node lacks to start the Pod. */
  readonly unmetNeed: () => Refusal | AccessProblem | undefined;
  /** Undefined unless some containers run as processes. */
  readonly processOf?:
    ((container: SimulatedContainer) => Pick<SimulatedContainer, 'process' | 'image'>) | undefined;
}

/** The result of {@link stepPod}. */
export interface PodStep {
  readonly status: PodStatus;
  readonly containers: readonly Step[];
  /** To be recorded once the status is written. */
  readonly events: readonly PodEvent[];
  /** When time alone causes the next change; `Infinity` if never. */
  readonly dueMs: number;
}

interface ContainerProgress {
  readonly steps: readonly Step[];
  /** The fields that do not follow from the containers. */
  readonly status: PodStatus;
  readonly sandbox: Pick<PodCondition, 'status' | 'message'>;
  readonly events?: readonly PodEvent[];
  readonly dueMs?: number;
}

const SANDBOX = 'PodReadyToStartContainers';
const KILLED: Exit = { exitCode: KILLED_EXIT_CODE, reason: 'Error' };
/** The exit after SIGTERM. With 0, a Job would count an interrupted Pod as a success. */
const INTERRUPTED: Exit = { exitCode: 143, reason: 'Error' };

/** Advances a Pod that has not ended. Undefined if a rule leaves its status to the user. */
export function stepPod(pod: Pod, around: PodSurroundings): PodStep | undefined {
  const containers = withProcesses(containersOf(pod, around.rules), around);
  if (pod.metadata.deletionTimestamp !== undefined) {
    return describe(pod, shutDown(pod, containers, around), around);
  }
  if (containers.some(({ rule }) => rule?.action === 'manual')) return undefined;
  const startMs = parseTime(pod.status.startTime ?? '') ?? Math.floor(around.nowMs / 1000) * 1000;
  const deadlineMs = startMs + (pod.spec.activeDeadlineSeconds ?? Infinity) * 1000;
  if (around.nowMs >= deadlineMs) return describe(pod, expire(containers, around), around);
  return describe(pod, { ...live(pod, containers, around), dueMs: deadlineMs }, around);
}

function withProcesses(
  containers: readonly SimulatedContainer[],
  { processOf }: PodSurroundings,
): readonly SimulatedContainer[] {
  if (processOf === undefined) return containers;
  return withoutLostRuns(containers.map((each) => ({ ...each, ...processOf(each) })));
}

/** Holds back a Pod's final phase while one of its processes has yet to stop. */
function unlessStopping(outcome: ContainerProgress): ContainerProgress {
  const { steps, status } = outcome;
  const isEnding = status.phase === 'Succeeded' || status.phase === 'Failed';
  const isStopping = isEnding && steps.some(({ order }) => order?.kind === 'stop');
  return isStopping ? { steps, status: {}, sandbox: { status: 'True' } } : outcome;
}

function live(
  pod: Pod,
  containers: readonly SimulatedContainer[],
  around: PodSurroundings,
): ContainerProgress {
  const sandbox = conditionOf(pod, SANDBOX);
  const hostAddresses = { podIP: around.hostIp, podIPs: [{ ip: around.hostIp }] };
  // Unlike a kubelet, this puts the cause into the condition, and so records its Event only once.
  const blocked = (reason: string | undefined, message: string): ContainerProgress => ({
    steps: containers,
    status: { phase: 'Pending', ...(pod.spec.hostNetwork === true && hostAddresses) },
    sandbox: { status: 'False', message },
    events:
      reason === undefined || sandbox?.message === message
        ? []
        : [{ type: 'warning', reason, message }],
  });
  const problem = sandbox?.status === 'True' ? undefined : volumeProblem(pod, around.objects);
  if (problem !== undefined) return blocked('FailedMount', problem);
  const need = sandbox?.status === 'True' ? undefined : around.unmetNeed();
  if (need !== undefined) return blocked(need.reason, need.message);
  const ip =
    pod.status.podIP ?? (pod.spec.hostNetwork === true ? around.hostIp : around.allocateIp());
  if (ip === undefined) {
    return blocked(
      'FailedCreatePodSandBox',
      'Failed to create pod sandbox: no IP addresses available',
    );
  }
  // A Pod that only waits for the processes of its sidecars must not restart them.
  const isOver = ['Succeeded', 'Failed'].includes(phaseOf(containers) ?? '');
  const steps = isOver ? containers : stepInOrder(containers, around);
  const phase = phaseOf(steps);
  const status = { phase, podIP: ip, podIPs: pod.status.podIPs ?? [{ ip }] };
  if (phase === 'Pending' || phase === 'Running')
    return { steps, status, sandbox: { status: 'True' } };
  const stopped = steps.map((step) =>
    step.status.state?.running === undefined ? step : stopContainer(step, COMPLETED, around.nowMs),
  );
  return { steps: stopped, status, sandbox: { status: 'False' } };
}

/** Each init container and sidecar holds back those after it, until the Pod has initialized. */
function stepInOrder(
  containers: readonly SimulatedContainer[],
  around: Surroundings,
): readonly Step[] {
  const isInitialized = containers.some((each) => each.role === 'app' && hasRun(each));
  let isHeldBack = false;
  return containers.map((container) => {
    const { role } = container;
    if (isHeldBack && role !== 'ephemeral' && !hasRun(container)) return container;
    const step = stepContainer(container, around);
    if (role === 'init' || role === 'sidecar')
      isHeldBack ||= !isInitialized && !hasInitialized(step);
    return step;
  });
}

function phaseOf(steps: readonly Step[]): PodStatus['phase'] {
  const finalExitCode = (step: Step): number | undefined => {
    const exitCode = step.status.state?.terminated?.exitCode;
    return exitCode === undefined || isRestarted(step, exitCode) ? undefined : exitCode;
  };
  if (steps.some((step) => step.role === 'init' && (finalExitCode(step) ?? 0) !== 0))
    return 'Failed';
  const apps = steps.filter(({ role }) => role === 'app');
  if (!apps.every(hasRun)) return 'Pending';
  const exitCodes = apps.map(finalExitCode);
  if (exitCodes.includes(undefined)) return 'Running';
  return exitCodes.every((code) => code === 0) ? 'Succeeded' : 'Failed';
}

/** k8s: a container whose turn has not come stays waiting when its Pod ends. */
function stopEach(
  containers: readonly SimulatedContainer[],
  stop: (container: SimulatedContainer) => Step,
): readonly Step[] {
  const inits = containers.filter(({ role }) => role === 'init' || role === 'sidecar');
  const isInitialized =
    inits.every(hasInitialized) || containers.some((each) => each.role === 'app' && hasRun(each));
  const hasHadTurn = (each: SimulatedContainer): boolean =>
    hasRun(each) ||
    each.process?.run !== undefined ||
    each === inits[0] ||
    (each.role === 'app' && isInitialized);
  return containers.map((each) => (hasHadTurn(each) ? stop(each) : each));
}

function expire(
  containers: readonly SimulatedContainer[],
  { nowMs }: Surroundings,
): ContainerProgress {
  const reason = 'DeadlineExceeded';
  const message = 'Pod was active on the node longer than the specified deadline';
  return {
    steps: stopEach(containers, (container) => stopContainer(container, INTERRUPTED, nowMs)),
    status: { phase: 'Failed', reason, message },
    sandbox: { status: 'False' },
    events: [{ type: 'normal', reason, message }],
  };
}

/** Containers exit at once, unless a `slow-stop` rule holds them for up to the grace period. */
function shutDown(
  pod: Pod,
  containers: readonly SimulatedContainer[],
  { nowMs, rules }: PodSurroundings,
): ContainerProgress {
  const graceMs = (pod.metadata.deletionGracePeriodSeconds ?? 0) * 1000;
  const requestedMs = (parseTime(pod.metadata.deletionTimestamp ?? '') ?? nowMs) - graceMs;
  const stopMsOf = ({ spec, status }: SimulatedContainer): number =>
    status.state?.running === undefined ? 0 : rules.stopMs(pod, spec);
  const waitMs = Math.min(graceMs, Math.max(...containers.map(stopMsOf)));
  if (waitMs > 0 && nowMs < requestedMs + waitMs) {
    return {
      steps: containers,
      status: {},
      sandbox: { status: 'True' },
      dueMs: requestedMs + waitMs,
    };
  }
  const steps = stopEach(containers, (container) => {
    const exit = runsToCompletion(container) ? INTERRUPTED : COMPLETED;
    return stopContainer(container, stopMsOf(container) > graceMs ? KILLED : exit, nowMs);
  });
  const isClean = steps.every(
    ({ role, status }) => role !== 'app' || status.state?.terminated?.exitCode === 0,
  );
  return {
    steps,
    status: { phase: isClean ? 'Succeeded' : 'Failed' },
    sandbox: { status: 'False' },
  };
}

function describe(
  pod: Pod,
  progress: ContainerProgress,
  { nowMs, hostIp }: PodSurroundings,
): PodStep {
  const outcome = unlessStopping(progress);
  const { steps, sandbox, events = [], dueMs = Infinity } = outcome;
  const now = formatTime(nowMs);
  const statusesOf = (...roles: readonly Step['role'][]): PodStatus['containerStatuses'] =>
    steps.filter(({ role }) => roles.includes(role)).map(reportedStatus);
  const conditions: readonly PodCondition[] = [
    { type: SANDBOX, ...sandbox },
    ...containerConditions(pod, steps, outcome.status.phase),
    { type: 'PodScheduled', status: 'True' },
  ];
  const status: PodStatus = {
    ...pod.status,
    ...outcome.status,
    observedGeneration: pod.metadata.generation,
    startTime: pod.status.startTime ?? now,
    hostIP: hostIp,
    hostIPs: [{ ip: hostIp }],
    conditions: withConditions(pod, conditions, now),
    initContainerStatuses: statusesOf('init', 'sidecar'),
    containerStatuses: statusesOf('app'),
    ephemeralContainerStatuses: statusesOf('ephemeral'),
  };
  const containerEvents = steps.flatMap(
    (step) => step.events?.map((event) => ({ ...event, fieldPath: step.fieldPath })) ?? [],
  );
  return {
    status,
    containers: steps,
    events: [...events, ...containerEvents],
    dueMs: Math.min(dueMs, ...steps.map((step) => step.dueMs ?? Infinity)),
  };
}
