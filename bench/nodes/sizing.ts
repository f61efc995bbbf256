/** Turns a machine's capacity into the size of a cluster that uses a share of it. */
import { formatValue } from '../harness/comparison';
import { RENEW_SECONDS, type ClusterSize } from './kubelet-load';

/** As in the default size of the benchmark. */
export const PODS_PER_NODE = 3;
/** The capacity varies between runs, so further digits would be noise. */
const DIGITS = 2;

/** How much of a machine the load may take. */
export interface Budget {
  /** The most renewals in a second that the machine sustains. */
  readonly capacity: number;
  readonly share: number;
}

/** The cluster whose renewals take the budget. */
export function sizeFor({ capacity, share }: Budget): ClusterSize {
  const exact = capacity * share * RENEW_SECONDS;
  if (!(exact >= 1)) {
    throw new Error(`A share of ${share} of ${capacity} renewals/s is less than one Node.`);
  }
  const nodes = Math.round(Number(exact.toPrecision(DIGITS)));
  return { nodes, pods: PODS_PER_NODE * nodes };
}

/** A size for the head of a table, with the budget that it follows from. */
export function describeSize({ nodes, pods }: ClusterSize, budget?: Budget): string {
  const size = `${formatValue(nodes)} Nodes, ${formatValue(pods)} Pods`;
  if (budget === undefined) return size;
  const percent = Number((100 * budget.share).toFixed(1));
  return `${size} (${percent} % of a capacity of ${formatValue(budget.capacity)} renewals/s)`;
}
