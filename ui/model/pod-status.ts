/** Reads from a Pod's status what it is doing, and why. */
import type { InspectedObject } from '../../apiserver/control/inspection/contract';
import { plural } from './format';

/** A word for a badge, and its explanation. */
export interface State {
  readonly label: string;
  readonly tone: '' | 'good' | 'warn' | 'bad';
  readonly message: string;
}

export interface PodStatus {
  readonly phase: State;
  /** Why the Pod has failed, or why it is not Ready. Its containers may say more. */
  readonly reasons: readonly State[];
  readonly containers: readonly (State & { readonly name: string })[];
}

interface Cause {
  readonly reason?: string;
  readonly message?: string;
  readonly exitCode?: number;
}

interface ContainerStatus {
  readonly name: string;
  readonly ready?: boolean;
  readonly restartCount?: number;
  readonly state?: { waiting?: Cause; running?: object; terminated?: Cause };
  readonly lastState?: { terminated?: Cause };
}

/** The fields that the page reads. The API server has checked their types. */
interface Pod {
  readonly spec?: { nodeName?: string };
  readonly status?: Cause & {
    phase?: string;
    conditions?: readonly (Cause & { type: string; status: string })[];
    initContainerStatuses?: readonly ContainerStatus[];
    containerStatuses?: readonly ContainerStatus[];
    ephemeralContainerStatuses?: readonly ContainerStatus[];
  };
}

/** The conditions that a Pod meets on its way to Ready, in that order. */
const STEPS = ['PodScheduled', 'Initialized', 'ContainersReady', 'Ready'];

export function podStatus(object: InspectedObject): PodStatus {
  const pod: Pod = object;
  const { phase = 'Pending', conditions = [] } = pod.status ?? {};
  const isReady = conditions.some(({ type, status }) => type === 'Ready' && status === 'True');
  const isWell = isReady || phase === 'Succeeded';
  const node = pod.spec?.nodeName;
  const readiness = phase !== 'Running' ? '' : isReady ? 'Ready' : 'Not Ready';
  return {
    phase: {
      label: phase,
      tone: phase === 'Failed' ? 'bad' : isWell ? 'good' : 'warn',
      message: [readiness, node && `on ${node}`].filter(Boolean).join(', '),
    },
    reasons: reasonsOf(pod, isWell),
    containers: statusesOf(pod).map((each) => ({ name: each.name, ...containerState(each) })),
  };
}

/** Whether the container has ever run, so that it could have written a log. */
export function hasStarted(pod: InspectedObject, container: string): boolean {
  const { state, lastState } = statusesOf(pod).find(({ name }) => name === container) ?? {};
  return (state?.running ?? state?.terminated ?? lastState?.terminated) !== undefined;
}

function statusesOf({ status = {} }: Pod): ContainerStatus[] {
  const { initContainerStatuses, containerStatuses, ephemeralContainerStatuses } = status;
  return [initContainerStatuses, containerStatuses, ephemeralContainerStatuses].flatMap(
    (list) => list ?? [],
  );
}

function reasonsOf({ spec, status = {} }: Pod, isWell: boolean): State[] {
  const { conditions = [] } = status;
  const find = (type: string, value: string): Cause | undefined =>
    conditions.find((each) => each.type === type && each.status === value);
  const unmet = STEPS.map((type) => find(type, 'False')).find(Boolean);
  const unassigned = spec?.nodeName ? undefined : { message: 'No scheduler has given it a Node.' };
  const isExplained = isWell || status.phase === 'Failed';
  const causes: (Cause | undefined)[] = [
    status,
    find('DisruptionTarget', 'True'),
    isExplained ? undefined : (unmet ?? unassigned),
  ];
  return causes.flatMap((cause): State[] => {
    const { reason = '', message = '' } = cause ?? {};
    return reason + message === '' ? [] : [{ label: reason, tone: 'warn', message }];
  });
}

function containerState(status: ContainerStatus): State {
  const { state = {}, ready, restartCount = 0, lastState } = status;
  const last = lastState?.terminated;
  const describe = (
    label: string,
    tone: State['tone'],
    ...notes: (string | undefined)[]
  ): State => {
    const lastExit = last && `last ${[last.reason, exitOf(last)].filter(Boolean).join(', ')}`;
    const restarts = restartCount > 0 && plural(restartCount, 'restart');
    return { label, tone, message: [...notes, restarts, lastExit].filter(Boolean).join(' · ') };
  };
  const { waiting, running, terminated } = state;
  if (running !== undefined) {
    return ready === true ? describe('Running', 'good') : describe('Running', 'warn', 'not ready');
  }
  if (terminated === undefined) {
    return describe(waiting?.reason ?? 'Waiting', 'warn', waiting?.message);
  }
  const tone = terminated.exitCode === 0 ? '' : 'bad';
  return describe(terminated.reason ?? 'Terminated', tone, exitOf(terminated), terminated.message);
}

function exitOf({ exitCode = 0 }: Cause): string {
  return `exit code ${exitCode}`;
}
