/** Copies the zone and region labels of a Node to the pods that are bound to it (k8s: KEP-4742). */
import { textAt } from '../../machinery/fields';
import type { Storage } from '../../storage';
import type { AdmissionAttributes, AdmissionPlugin } from '../plugin';
import { isNewPod } from './pods';

const LABELS = ['topology.kubernetes.io/zone', 'topology.kubernetes.io/region'];

/** The PodTopologyLabels plugin. The registry copies a Binding's labels to its pod. */
export function podTopologyLabels(nodes: Pick<Storage, 'get'>): AdmissionPlugin {
  return {
    name: 'PodTopologyLabels',
    resources: ['pods'],
    async mutate(attributes) {
      const { object } = attributes;
      const nodeName = targetNode(attributes);
      if (object === undefined || nodeName === '') return object;
      // The cache alone: pods on nodes that do not exist must not cost a quorum read each.
      const node = await nodes.get(nodeName, { kind: 'any' });
      const nodeLabels = Object.entries(node?.object.metadata.labels ?? {});
      const topology = nodeLabels.filter(([key]) => LABELS.includes(key));
      if (topology.length === 0) return object;
      const labels = { ...object.metadata.labels, ...Object.fromEntries(topology) };
      return { ...object, metadata: { ...object.metadata, labels } };
    },
  };
}

function targetNode(attributes: AdmissionAttributes): string {
  const { object, subresource } = attributes;
  if (isNewPod(attributes)) return textAt(object, 'spec', 'nodeName');
  const isBinding = subresource === 'binding' && textAt(object, 'target', 'kind') === 'Node';
  return isBinding ? textAt(object, 'target', 'name') : '';
}
