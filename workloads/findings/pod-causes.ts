/**
 * Why a Pod is not ready. Apart from missing Secrets and ConfigMaps, causes are quoted from its
 * status and Events, so whatever a controller reports there shows up.
 */
import {
  conditionOf,
  type ContainerStateTerminated,
  type ContainerStatus,
  type Event,
  type PersistentVolumeClaim,
  type Pod,
  type StoredObject,
} from '../../apiserver/controllers';
import { describeNeed, MISSING_REFERENCE, unmetNeeds } from '../kubelet';
import { claimsOf } from '../scheduler';
import { hasFailed, isSimulated } from '../simulated-node';
import type { ClusterState } from './cluster-state';
import type { Cause } from './observation';
import { addressRemedy, causeFrom, referenceRemedy, ruleRemedy } from './remedies';

/** Waiting reasons that only say that something else comes first. */
const PLAIN_WAITS = ['ContainerCreating', 'PodInitializing'];
/** Reasons of Events that do not hold up a Pod that has a Node. */
const HARMLESS = ['FailedScheduling', 'NotSimulated', 'ProcessLimitation', MISSING_REFERENCE];
const OUTPUT_LINES = 10;
/** Matches a cause that quotes a program, whose words may resemble those of a controller. */
const OWN_WORDS = /^container \S+ (exited|keeps exiting|runs)/;
const MISSING_OBJECT = /(secret|configmap) ".*" not found|non-existent \w+ key|couldn't find key/;

/** The first obstacle on the way from scheduling to readiness. */
export function podCause(pod: Pod, state: ClusterState): Cause {
  if (pod.status.phase === 'Failed' && pod.status.reason !== undefined) {
    return causeFrom(`${pod.status.reason}: ${pod.status.message ?? ''}`);
  }
  const placement = pod.spec.nodeName ? nodeCause(pod, state) : schedulingCause(pod, state);
  if (placement !== undefined) return placement;
  const text = kubeletText(pod, state);
  const missing = MISSING_OBJECT.test(text) ? referenceCause(pod, state) : undefined;
  if (missing !== undefined) return missing;
  const cause = OWN_WORDS.test(text) ? { text, remedy: '' } : causeFrom(text);
  const evidence = lastOutput(pod, state);
  const remedy =
    cause.remedy || (ruleRemedy(pod, state) ?? addressRemedy([text, ...evidence]) ?? '');
  return { text: cause.text, remedy, evidence };
}

/** The last output of the Pod's failing process, since the logs may be gone when the user looks. */
function lastOutput({ metadata }: Pod, { processes }: ClusterState): readonly string[] {
  const failing = processes.find(
    ({ namespace, pod, isReady, exitCode }) =>
      namespace === metadata.namespace && pod === metadata.name && !isReady && exitCode !== 0,
  );
  const lines = failing?.output(OUTPUT_LINES).split('\n').filter(Boolean) ?? [];
  return lines.map((line) => `${failing?.container} | ${line}`);
}

/** Undefined if the claim is bound, or only waits for a Pod. */
export function claimCause(claim: PersistentVolumeClaim, state: ClusterState): Cause | undefined {
  if (claim.status.phase === 'Bound') return undefined;
  const last = state.eventsOf(claim.metadata.uid).at(-1);
  if (last === undefined && claim.spec.volumeName !== undefined) {
    return causeFrom(`persistentvolume "${claim.spec.volumeName}" not found`);
  }
  if (last === undefined || last.reason?.startsWith('WaitFor') === true) return undefined;
  return causeFrom(last.message ?? '');
}

/** The warnings that may explain why an object waits, oldest first. */
export function warningsOf({ metadata }: StoredObject, state: ClusterState): readonly Event[] {
  return state
    .eventsOf(metadata.uid)
    .filter(({ type, reason = '' }) => type === 'Warning' && !HARMLESS.includes(reason));
}

function schedulingCause(pod: Pod, state: ClusterState): Cause {
  const { schedulingGates = [], schedulerName = 'default-scheduler' } = pod.spec;
  if (schedulingGates.length > 0) {
    const text = `the scheduling gate ${schedulingGates[0]?.name} holds it back`;
    return { text, remedy: 'Run the controller that removes the gate.' };
  }
  for (const { name } of claimsOf(pod)) {
    const claim = state.claims.get(pod.metadata.namespace, name);
    const cause = claim && claimCause(claim, state);
    if (cause) return { ...cause, text: `the claim ${name} is not bound: ${cause.text}` };
  }
  const message = conditionOf(pod, 'PodScheduled')?.message;
  if (message !== undefined) return causeFrom(message);
  return {
    text: `the scheduler ${schedulerName} has not placed it`,
    remedy: 'Only default-scheduler is simulated, unless --workloads turns it off.',
  };
}

function nodeCause(
  { spec: { nodeName = '' }, status }: Pod,
  state: ClusterState,
): Cause | undefined {
  if (status.phase === 'Failed') return undefined;
  const node = state.nodes.get(undefined, nodeName);
  if (node === undefined || !isSimulated(node)) {
    const remedy = 'Create that Node with the label keelson.dev/simulated=true.';
    return { text: `its Node ${nodeName} is not simulated`, remedy };
  }
  if (!hasFailed(node)) return undefined;
  const remedy = `Run \`keelson node recover ${nodeName}\`.`;
  return { text: `its Node ${nodeName} has failed`, remedy };
}

function kubeletText(pod: Pod, state: ClusterState): string {
  const { initContainerStatuses = [], containerStatuses = [] } = pod.status;
  const statuses = [...initContainerStatuses, ...containerStatuses].filter(({ ready }) => !ready);
  const [text] = statuses.flatMap((status) => containerText(status) ?? []);
  if (text !== undefined) return text;
  const running = statuses.find((status) => status.state?.running !== undefined);
  if (running !== undefined) {
    const why = warningsOf(pod, state).findLast(({ involvedObject }) =>
      involvedObject.fieldPath?.endsWith(`{${running.name}}`),
    )?.message;
    return `container ${running.name} runs, but is not ready${why === undefined ? '' : `: ${why}`}`;
  }
  const gates = pod.status.phase === 'Running' ? conditionOf(pod, 'Ready')?.message : undefined;
  return gates ?? sandboxText(pod, state) ?? 'the kubelet has not started it yet';
}

/** Why the sandbox is not ready: the kubelet's warning, or else that of another controller. */
function sandboxText(pod: Pod, state: ClusterState): string | undefined {
  const own = conditionOf(pod, 'PodReadyToStartContainers')?.message;
  if (warningsOf(pod, state).some(({ message }) => message === own)) return own;
  const other = warningsOf(pod, state).findLast(({ source }) => source?.component !== 'kubelet');
  return other?.message ?? own ?? warningsOf(pod, state).at(-1)?.message;
}

function containerText({ name, state, lastState }: ContainerStatus): string | undefined {
  const { reason = '', message = '' } = state?.waiting ?? {};
  const exit = reason === 'CrashLoopBackOff' ? lastState?.terminated : state?.terminated;
  if (exit !== undefined && (exit.exitCode !== 0 || reason !== '')) {
    return `container ${name} ${reason === '' ? 'exited' : 'keeps exiting'} ${exitText(exit)}`;
  }
  if (reason === '' || PLAIN_WAITS.includes(reason)) return undefined;
  return `container ${name} is in ${reason}: ${message}`;
}

function exitText({ exitCode, reason, message = '' }: ContainerStateTerminated): string {
  const lastLine = message.trim().split('\n').at(-1);
  return `with code ${exitCode} (${reason})${lastLine ? `: ${lastLine}` : ''}`;
}

/** Names all of a Pod's missing Secrets, ConfigMaps and keys. The kubelet names only the first. */
function referenceCause(pod: Pod, state: ClusterState): Cause | undefined {
  const { namespace } = pod.metadata;
  const objects = {
    Secret: (name: string) => state.secrets.get(namespace, name),
    ConfigMap: (name: string) => state.configMaps.get(namespace, name),
  };
  const unmet = unmetNeeds(pod, objects);
  if (unmet.length === 0) return undefined;
  const texts = unmet.map((need) =>
    objects[need.kind](need.name) === undefined
      ? `${describeNeed(need)} is missing`
      : `${need.kind} ${need.name} has no key ${need.keys.join(', ')}`,
  );
  return { text: texts.join('; '), remedy: referenceRemedy(pod, unmet, state) };
}
