/** The taints that follow from a Node's state, and when they evict a Pod. Pure. */
import { conditionOf, type Node, type Pod, type Taint } from '../../apiserver/controllers';
import { parseTime } from '../../apiserver/machinery/time';
import { tolerates, UNSCHEDULABLE_TAINT } from '../scheduler';
import { REPLICA_LIFE_MS_MIN } from './simulated-container';

const UNREACHABLE = 'node.kubernetes.io/unreachable';
const NOT_READY = 'node.kubernetes.io/not-ready';
const MANAGED_KEYS = [UNREACHABLE, NOT_READY, UNSCHEDULABLE_TAINT.key];

/** The Node's taints, with those for its readiness and for a cordon brought up to date. */
export function currentTaints(node: Node, now: string): readonly Taint[] {
  const { taints = [], unschedulable } = node.spec;
  const ready = conditionOf(node, 'Ready')?.status;
  const wanted: Taint[] = unschedulable === true ? [UNSCHEDULABLE_TAINT] : [];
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
  const kept = taints.filter((taint) => !MANAGED_KEYS.includes(taint.key) || isIn(wanted, taint));
  const added = wanted.filter((taint) => !isIn(taints, taint));
  return [
    // The time is stored, so that tolerations count from it after a restart too.
    ...kept.map((taint) =>
      taint.effect === 'NoExecute' ? { ...taint, timeAdded: taint.timeAdded ?? now } : taint,
    ),
    ...added.map((taint) => ({ ...taint, timeAdded: now })),
  ];
}

/** When the Node's `NoExecute` taints evict the Pod; `Infinity` if never. */
export function evictionMs(pod: Pod, { spec: { taints = [] } }: Node): number {
  const arrived = conditionOf(pod, 'PodScheduled')?.lastTransitionTime;
  const arrivedMs = parseTime(arrived ?? pod.metadata.creationTimestamp) ?? 0;
  const times = taints
    .filter(({ effect }) => effect === 'NoExecute')
    .map((taint) => {
      const addedMs = parseTime(taint.timeAdded ?? '') ?? Infinity;
      // The successor of a Pod that came despite the taint will come too.
      const earliestMs = arrivedMs > addedMs ? arrivedMs + REPLICA_LIFE_MS_MIN : 0;
      const toleration = pod.spec.tolerations?.find((each) => tolerates(each, taint));
      if (toleration === undefined) return earliestMs;
      const toleratedMs = (toleration.tolerationSeconds ?? Infinity) * 1000;
      return Math.max(Math.max(addedMs, arrivedMs) + toleratedMs, earliestMs);
    });
  return Math.min(...times);
}
