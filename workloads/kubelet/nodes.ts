/**
 * The `nodes` controller: registers the simulated Nodes, and keeps their status and Leases. A
 * deleted Node registers again, and one beyond the configured number is removed.
 */
import {
  conditionOf,
  LEASES,
  NODES,
  sameStatus,
  watch,
  type Controller,
  type Node,
} from '../../apiserver/controllers';
import { formatTime } from '../../apiserver/machinery/time';
import type { SimulationContext } from '../context';
import { hasFailed, isSimulated, nodeName, nodeNumber } from '../simulated-node';
import { LEASE_NAMESPACE, NodeLeases } from './node-leases';
import { healthyStatus, newNode, nodeSize, type NodeFacts } from './node-objects';
import { NODE_DEFAULTS } from '../node-options';

export function nodesController(context: SimulationContext): Controller {
  const { client, clock, gates } = context;
  const { nodes: options = {} } = context.workloads;
  const { count = NODE_DEFAULTS.count } = options;
  const nodes = context.lister(NODES);
  const events = context.recorder('kubelet');
  const leases = new NodeLeases(context);
  for (let number = 1; number <= count; number++) context.queue.add(nodeName(number));

  async function report(node: Node, facts: NodeFacts): Promise<void> {
    const { name } = node.metadata;
    const size = nodeNumber(name) === undefined ? {} : nodeSize(options);
    const known = { ...node.status, capacity: { ...node.status.capacity, ...size } };
    const status = healthyStatus(name, known, facts);
    if (sameStatus(status, node.status)) return;
    await client.updateStatus(NODES, { ...node, status });
    if (conditionOf(node, 'Ready')?.status === 'True') return;
    events.normal(node, 'NodeReady', `Node ${name} status is now: NodeReady`, { host: name });
  }

  return {
    for: NODES,
    watches: [
      watch(LEASES, ({ metadata }) =>
        metadata.namespace === LEASE_NAMESPACE ? [metadata.name] : [],
      ),
    ],
    async reconcile(name) {
      const node = nodes.get(name);
      const number = nodeNumber(name);
      const isSurplus = number !== undefined && number > count;
      const facts = { options, gates, now: formatTime(clock.wallMs()) };
      if (node === undefined) {
        if (number !== undefined && !isSurplus) await client.create(NODES, newNode(number, facts));
      } else if (isSimulated(node) && isSurplus) {
        await client.delete(NODES, node);
      } else if (isSimulated(node) && !hasFailed(node)) {
        await leases.hold(node);
        await report(node, facts);
      }
      return undefined;
    },
  };
}
