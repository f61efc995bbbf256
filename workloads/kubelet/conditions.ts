/** The conditions that the kubelet derives from the statuses of a Pod's containers. Pure. */
import {
  conditionOf,
  type Pod,
  type PodCondition,
  type PodStatus,
} from '../../apiserver/controllers';
import type { SimulatedContainer } from './simulated-container';

type Verdict = Pick<PodCondition, 'status' | 'reason' | 'message'>;

const TRUE: Verdict = { status: 'True' };

/** Whether an init container or sidecar lets the next container start. */
export function hasInitialized({ role, status }: SimulatedContainer): boolean {
  return role === 'sidecar' ? status.started === true : status.state?.terminated?.exitCode === 0;
}

/** Whether a container has been started at least once. */
export function hasRun({ status: { state, lastState } }: SimulatedContainer): boolean {
  return (state?.running ?? state?.terminated?.startedAt ?? lastState?.terminated) !== undefined;
}

/** `Initialized`, `Ready` and `ContainersReady`. */
export function containerConditions(
  pod: Pod,
  containers: readonly SimulatedContainer[],
  phase: PodStatus['phase'],
): readonly PodCondition[] {
  const containersReady = readiness(containers, phase);
  return [
    { type: 'Initialized', ...initialization(containers, phase) },
    { type: 'Ready', ...(containersReady.status === 'True' ? gates(pod) : containersReady) },
    { type: 'ContainersReady', ...containersReady },
  ];
}

function initialization(
  containers: readonly SimulatedContainer[],
  phase: PodStatus['phase'],
): Verdict {
  if (phase === 'Succeeded') return { ...TRUE, reason: 'PodCompleted' };
  if (containers.some((each) => each.role === 'app' && hasRun(each))) return TRUE;
  const incomplete = containers.filter(
    (each) => (each.role === 'init' || each.role === 'sidecar') && !hasInitialized(each),
  );
  return unless(incomplete, 'ContainersNotInitialized', 'incomplete');
}

function readiness(containers: readonly SimulatedContainer[], phase: PodStatus['phase']): Verdict {
  if (phase === 'Succeeded') return { status: 'False', reason: 'PodCompleted' };
  if (phase === 'Failed') return { status: 'False', reason: 'PodFailed' };
  const unready = containers.filter(
    ({ role, status }) => (role === 'app' || role === 'sidecar') && !status.ready,
  );
  return unless(unready, 'ContainersNotReady', 'unready');
}

function unless(culprits: readonly SimulatedContainer[], reason: string, state: string): Verdict {
  if (culprits.length === 0) return TRUE;
  const names = culprits.map(({ spec }) => spec.name).join(' ');
  return { status: 'False', reason, message: `containers with ${state} status: [${names}]` };
}

function gates(pod: Pod): Verdict {
  const messages = (pod.spec.readinessGates ?? []).flatMap(({ conditionType }) => {
    const status = conditionOf(pod, conditionType)?.status;
    const gate = `pod readiness gate "${conditionType}"`;
    if (status === undefined) return [`corresponding condition of ${gate} does not exist.`];
    return status === 'True' ? [] : [`the status of ${gate} is not "True", but ${status}`];
  });
  if (messages.length === 0) return TRUE;
  return { status: 'False', reason: 'ReadinessGatesNotReady', message: messages.join(', ') };
}
