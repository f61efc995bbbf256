/** One container of a Pod with its rule, and the behaviour that follows. Pure. */
import { fullName } from '../../base/encoding/image-names';
import { backoff } from '../../base/backoff';
import {
  controllerOf,
  type Container,
  type ContainerStateTerminated,
  type ContainerStatus,
  type Pod,
} from '../../apiserver/controllers';
import { parseTime } from '../../apiserver/machinery/time';
import type { PodRules, PodRuleSpec } from '../rules';
import type { ImageView, ProcessView } from './process-view';

/** A sidecar is an init container with the restart policy `Always`. */
export type Role = 'init' | 'sidecar' | 'app' | 'ephemeral';

/** The input of a container's state machine. */
export interface SimulatedContainer {
  readonly pod: Pod;
  readonly spec: Container;
  readonly role: Role;
  readonly rule: PodRuleSpec | undefined;
  /** Names the container in Events. */
  readonly fieldPath: string;
  readonly status: ContainerStatus;
  /** Undefined for a container that is only simulated. */
  readonly process?: ProcessView | undefined;
  readonly image?: ImageView | undefined;
}

/** An Event about a Pod, or about the container at `fieldPath`. */
export interface PodEvent {
  readonly type: 'normal' | 'warning';
  readonly reason: string;
  readonly message: string;
  readonly fieldPath?: string;
}

/** How a run ends. */
export interface Exit {
  readonly exitCode: number;
  readonly reason: string;
  readonly message?: string | undefined;
}

/** How a run will end, and after how long. */
export interface PlannedExit extends Exit {
  readonly afterMs: number;
}

/**
 * The shortest life of a Pod that is replaced as soon as it ends. A real Pod takes time to start;
 * without that, the controllers would never be idle.
 */
export const REPLICA_LIFE_MS_MIN = 1000;

/** A normal exit. */
export const COMPLETED: Exit = { exitCode: 0, reason: 'Completed' };
/** The exit code after SIGKILL. */
export const KILLED_EXIT_CODE = 137;

const BACKOFF_MS = { first: 10_000, max: 300_000 };
/** A run of this length is restarted at once. */
const BACKOFF_RESET_MS = 600_000;
/** The kubelet's limit for logs that serve as the termination message. */
const LOG_TAIL_LENGTH = 2048;

/** The Pod's containers in the order in which they start. */
export function containersOf(pod: Pod, rules: PodRules): readonly SimulatedContainer[] {
  const { spec } = pod;
  const reason = spec.initContainers === undefined ? 'ContainerCreating' : 'PodInitializing';
  const groups = [
    ['init', 'initContainers'],
    ['app', 'containers'],
    ['ephemeral', 'ephemeralContainers'],
  ] as const;
  return groups.flatMap(([role, field]) =>
    (spec[field] ?? []).map((container: Container) => ({
      pod,
      spec: container,
      role: role === 'init' && container.restartPolicy === 'Always' ? 'sidecar' : role,
      rule: rules.forContainer(pod, container),
      fieldPath: `spec.${field}{${container.name}}`,
      status: containerStatusOf(pod, container.name) ?? {
        name: container.name,
        image: container.image ?? '',
        imageID: '',
        restartCount: 0,
        ready: false,
        started: false,
        state: { waiting: { reason } },
        lastState: {},
      },
    })),
  );
}

/** Whether the status has the spec's image. Once a container has started, it has the full name. */
export function showsSpecImage({
  spec: { image = '' },
  status,
}: Pick<SimulatedContainer, 'spec' | 'status'>): boolean {
  return status.image === image || status.image === fullName(image);
}

/** The stored status of a container of any role. */
export function containerStatusOf({ status }: Pod, name: string): ContainerStatus | undefined {
  return [status.containerStatuses, status.initContainerStatuses, status.ephemeralContainerStatuses]
    .flatMap((statuses) => statuses ?? [])
    .find((each) => each.name === name);
}

/** Whether the container is meant to exit by itself, as a Job's is. */
export function runsToCompletion(container: SimulatedContainer): boolean {
  const { pod, role } = container;
  // In such a Pod, a container's own policy says only what a crash leads to.
  if (role === 'app' && pod.spec.restartPolicy === 'Always') return false;
  return role !== 'ephemeral' && restartPolicyOf(container) !== 'Always';
}

/** Whether this exit can end a Pod that its controller replaces without a backoff. */
export function endsReplica(container: SimulatedContainer, { exitCode }: Exit): boolean {
  const { pod, role } = container;
  const isReplica = pod.spec.restartPolicy === 'Always' && controllerOf(pod) !== undefined;
  const endsPod = role === 'app' || (role === 'init' && exitCode !== 0);
  return isReplica && endsPod && !isRestarted(container, exitCode);
}

/** Whether a rule makes the container fail, at least in its first runs. */
export function isFailing({ rule }: SimulatedContainer): boolean {
  return rule?.action === 'crash' || rule?.action === 'out-of-memory';
}

/** How a run ends; undefined if it runs until it is stopped. */
export function plannedExit(
  container: SimulatedContainer,
  restartCount: number,
): PlannedExit | undefined {
  const { rule, spec } = container;
  const isFailure = rule?.action === 'crash' || rule?.action === 'out-of-memory';
  if (isFailure && restartCount < (rule.times ?? Infinity)) {
    const usesLogs = spec.terminationMessagePolicy === 'FallbackToLogsOnError';
    const message = rule.message ?? (usesLogs ? rule.logs?.slice(-LOG_TAIL_LENGTH) : undefined);
    const exit =
      rule.action === 'crash'
        ? { exitCode: rule.exitCode ?? 1, reason: 'Error' }
        : { exitCode: KILLED_EXIT_CODE, reason: 'OOMKilled' };
    return { ...exit, message, afterMs: rule.ms ?? 0 };
  }
  if (container.process?.isMapped === true) return undefined;
  if (rule?.action === 'succeed')
    return { ...COMPLETED, message: rule.message, afterMs: rule.ms ?? 0 };
  const isKeptRunning = rule?.action === 'run' || rule?.action === 'never-ready';
  if (isKeptRunning || !runsToCompletion(container)) return undefined;
  return { ...COMPLETED, afterMs: rule?.action === 'slow-start' ? rule.ms : 0 };
}

/** Whether the kubelet starts the container again after this exit. */
export function isRestarted(container: SimulatedContainer, exitCode: number): boolean {
  const policy = restartPolicyOf(container);
  const isByPolicy = policy === 'Always' || (policy === 'OnFailure' && exitCode !== 0);
  return isByPolicy || hasRestartRule(container, 'Restart', exitCode);
}

/** Whether the first of the container's restart rules that matches this exit has the action. */
export function hasRestartRule(
  { spec }: SimulatedContainer,
  action: string,
  exitCode: number,
): boolean {
  const rule = spec.restartPolicyRules?.find(
    ({ exitCodes }) =>
      (exitCodes?.values ?? []).includes(exitCode) === (exitCodes?.operator === 'In'),
  );
  return rule?.action === action;
}

/** The wait before a restart: none for the first, then 10 s, doubling up to 5 min. */
export function backoffMs(restartCount: number, last: ContainerStateTerminated): number {
  const ranMs = (parseTime(last.finishedAt ?? '') ?? 0) - (parseTime(last.startedAt ?? '') ?? 0);
  if (restartCount === 0 || ranMs >= BACKOFF_RESET_MS) return 0;
  return backoff(BACKOFF_MS, restartCount - 1);
}

/** The kubelet's name for a Pod in messages. */
export function podLabel({ metadata: { name, namespace, uid } }: Pod): string {
  return `${name}_${namespace}(${uid})`;
}

function restartPolicyOf({ pod, spec, role }: SimulatedContainer): string {
  if (role === 'ephemeral') return 'Never';
  const policy = spec.restartPolicy ?? pod.spec.restartPolicy ?? 'Always';
  return role === 'init' && policy === 'Always' ? 'OnFailure' : policy;
}
