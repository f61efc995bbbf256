/** The number and size of the simulated Nodes. */
import type { PodSpec, Taint } from '../apiserver/controllers';
import { parseQuantity } from '../apiserver/machinery/quantity';
import { CONTROL_PLANE, nodeName, nodeNumber } from './simulated-node';

/** A Node that has its own name, and no zone or role besides what its labels say. */
export interface NamedNode {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly taints: readonly Taint[];
  /** The /24 of its Pods' addresses. */
  readonly podCidr?: string;
  /** Gives it files of its own, for `hostPath` and local-path volumes. */
  readonly disk?: { readonly mounts: readonly NodeMount[] };
  /** The Node's static Pods, in `kube-system`. The Node's name is added to each Pod's. */
  readonly staticPods?: readonly {
    readonly name: string;
    readonly labels: Readonly<Record<string, string>>;
    readonly spec: PodSpec;
  }[];
}

/** A file or folder of this machine that a Node has. Both paths are absolute and normalized. */
export interface NodeMount {
  /** Without a symbolic link. */
  readonly hostPath: string;
  readonly containerPath: string;
  readonly readOnly: boolean;
}

/** The source of a `hostPath` volume. */
export interface NodePath {
  readonly node: string;
  readonly mounts: readonly NodeMount[];
  readonly path: string;
  /** Empty for any. */
  readonly type: string;
}

/** Sizes are per Node. */
export interface NodeOptions {
  readonly count?: number | undefined;
  /** Registered in place of the numbered Nodes. */
  readonly named?: readonly NamedNode[] | undefined;
  /** A quantity, such as `4` or `500m`. */
  readonly cpu?: string | undefined;
  /** A quantity, such as `16Gi`. */
  readonly memory?: string | undefined;
  readonly pods?: number | undefined;
}

/** Large enough that a chart's requests fit without tuning. */
export const NODE_DEFAULTS = { count: 3, cpu: '32', memory: '128Gi', pods: 250 } as const;

/** The scheduler examines every Node for every Pod. */
export const NODES_MAX = 1000;

/** The Nodes that the simulation registers. */
export function nodeNames({
  count = NODE_DEFAULTS.count,
  named,
}: NodeOptions = {}): readonly string[] {
  return named?.map(({ name }) => name) ?? Array.from({ length: count }, (_, i) => nodeName(i + 1));
}

/** The registered Nodes at which Pods reach the API server. */
export function controlPlaneNames(options: NodeOptions = {}): readonly string[] {
  const named = options.named?.filter(({ labels }) => CONTROL_PLANE in labels);
  return named?.map(({ name }) => name) ?? [nodeName(1)];
}

/** The range of all Pods but those in a named Node's `podCidr`. */
export const RESERVED_POD_SUBNET = '198.18.0.0/16';

/** The /24 of a registered Node's Pods. Only 256 numbered Nodes can have one. */
export function podCidrOf({ named }: NodeOptions = {}, node = ''): string | undefined {
  if (named !== undefined) return named.find(({ name }) => name === node)?.podCidr;
  const number = nodeNumber(node) ?? Infinity;
  return number <= 256 ? `198.18.${number - 1}.0/24` : undefined;
}

/** A path of a Node; undefined unless that has a disk. */
export function nodePathOf(
  { named }: NodeOptions = {},
  node: string | undefined,
  { path, type = '' }: { readonly path: string; readonly type?: string | undefined },
): NodePath | undefined {
  const found = named?.find(({ name }) => name === node);
  return found?.disk && { node: found.name, mounts: found.disk.mounts, path, type };
}

/** Throws a `RangeError` that names the invalid option. */
export function checkNodeOptions({ count, cpu, memory, pods }: NodeOptions): void {
  if (count !== undefined && !(Number.isInteger(count) && count >= 0 && count <= NODES_MAX)) {
    throw new RangeError(`the number of Nodes must be from 0 to ${NODES_MAX}, got ${count}`);
  }
  if (pods !== undefined && !(Number.isSafeInteger(pods) && pods > 0)) {
    throw new RangeError(`the Pods per Node must be a positive integer, got ${pods}`);
  }
  checkQuantity('CPU', cpu, '4 or 500m');
  checkQuantity('memory', memory, '16Gi');
}

function checkQuantity(name: string, text: string | undefined, example: string): void {
  if (text === undefined || (parseQuantity(text)?.nanos ?? 0n) > 0n) return;
  throw new RangeError(
    `a Node's ${name} must be a positive quantity such as ${example}, got ${JSON.stringify(text)}`,
  );
}
