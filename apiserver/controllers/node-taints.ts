/** Removes the not-ready taint, which admission puts on a new Node, once the Node is Ready. */
import { isNotReadyTaint } from '../admission';
import { conditionOf, NODES, type Controller, type ControllerContext } from './framework';

export function nodeTaints({ client, lister }: ControllerContext): Controller {
  const nodes = lister(NODES);
  return {
    for: NODES,
    async reconcile(name) {
      const node = nodes.get(name);
      if (node === undefined || conditionOf(node, 'Ready')?.status !== 'True') return;
      if (node.spec.taints?.some(isNotReadyTaint) !== true) return;
      const taints = node.spec.taints.filter((taint) => !isNotReadyTaint(taint));
      await client.patch(NODES, node, {
        metadata: { resourceVersion: node.metadata.resourceVersion },
        spec: { taints: taints.length === 0 ? null : taints },
      });
    },
  };
}
