/** The taints that follow from a Node's state, and when they evict a Pod. Pure. */
import { conditionOf, type Node, type Pod, type Taint } from '../../apiserver/controllers';
import { parseTime } from '../../apiserver/machinery/time';
import { tolerates, UNSCHEDULABLE_TAINT } from '../scheduler';

const UNREACHABLE = 'node.kubernetes.io/unreachable';
const NOT_READY = 'node.kubernetes.io/not-ready';
/** Taint keys, by the Node condition that causes each when it is True. */
const CONDITION_KEYS = {
  MemoryPressure: 'node.kubernetes.io/memory-pressure',
  DiskPressure: 'node.kubernetes.io/disk-pressure',
  PIDPressure: 'node.kubernetes.io/pid-pressure',
  NetworkUnavailable: 'node.kubernetes.io/network-unavailable',
};
const MANAGED_KEYS: Readonly<Record<string, readonly string[]>> = {
  NoSchedule: [UNREACHABLE, NOT_READY, UNSCHEDULABLE_TAINT.key, ...Object.values(CONDITION_KEYS)],
  NoExecute: [UNREACHABLE, NOT_READY],
};

/**
 * The Node's taints, with those for its conditions and for a cordon brought up to date. The others
 * stay untouched: the list is atomic, so an edit would make their writer's next apply conflict.
 */
export function currentTaints(node: Node, now: string): readonly Taint[] {
  const { taints = [], unschedulable } = node.spec;
  const ready = conditionOf(node, 'Ready')?.status;
  const wanted: Taint[] = Object.entries(CONDITION_KEYS)
    .filter(([type]) => conditionOf(node, type)?.status === 'True')
    .map(([, key]) => ({ key, effect: 'NoSchedule' }));
  if (unschedulable === true) wanted.push(UNSCHEDULABLE_TAINT);
  if (ready === 'Unknown') {
    wanted.push(
      { key: UNREACHABLE, effect: 'NoSchedule' },
      { key: UNREACHABLE, effect: 'NoExecute' },
    );
  } else if (ready !== 'True') {
    wanted.push({ key: NOT_READY, effect: 'NoSchedule' });
  }
  const isIn = (list: readonly Taint[], { key, effect }: Taint): boolean =>
    list.some((each) => each.key === key && each.effect === effect);
  const kept = taints.filter((taint) => !isManaged(taint) || isIn(wanted, taint));
  const added = wanted.filter((taint) => !isIn(taints, taint));
  return [...kept, ...added.map((taint) => ({ ...taint, timeAdded: now }))];
}

/**
 * When the Node's `NoExecute` taints evict the Pod; `Infinity` if never. A toleration counts from
 * now, because a user's `timeAdded` has no effect in Kubernetes. For a failed Node it counts from
 * the failure, so that a restart or a fork does not prolong it.
 */
export function evictionMs(pod: Pod, { spec: { taints = [] } }: Node, nowMs: number): number {
  const arrived = conditionOf(pod, 'PodScheduled')?.lastTransitionTime;
  const arrivedMs = parseTime(arrived ?? pod.metadata.creationTimestamp) ?? 0;
  const times = taints
    .filter(({ effect }) => effect === 'NoExecute')
    .map((taint) => {
      const toleration = pod.spec.tolerations?.find((each) => tolerates(each, taint));
      if (toleration === undefined) return -Infinity;
      const addedMs = isManaged(taint) ? parseTime(taint.timeAdded ?? '') : undefined;
      const startMs = addedMs === undefined ? nowMs : Math.max(addedMs, arrivedMs);
      return startMs + (toleration.tolerationSeconds ?? Infinity) * 1000;
    });
  return Math.min(...times);
}

function isManaged({ key, effect }: Taint): boolean {
  return MANAGED_KEYS[effect]?.includes(key) === true;
}
