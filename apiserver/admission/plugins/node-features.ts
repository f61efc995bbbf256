/** Rejects a resize that needs a feature which the pod's Node does not declare (k8s: KEP-5328). */
import { objectsAt, textAt, textsAt, valueAt } from '../../machinery/fields';
import { sameJson } from '../../machinery/json';
import type { Json, KubernetesObject } from '../../machinery/object';
import { quoted } from '../../machinery/status';
import type { Storage } from '../../storage';
import type { AdmissionPlugin } from '../plugin';
import { find } from './lookup';
import { refusal } from './refusal';

/** For each feature, the part of a pod that cannot change without it. */
const FEATURES: Readonly<Record<string, (pod: KubernetesObject) => Json | undefined>> = {
  InPlacePodLevelResourcesVerticalScaling: (pod) => valueAt(pod, 'spec', 'resources'),
  InPlacePodVerticalScalingInitContainers: (pod) =>
    objectsAt(pod, 'spec', 'initContainers')
      .filter(({ restartPolicy }) => restartPolicy !== 'Always')
      .map(({ resources = {} }) => resources),
};

export function nodeDeclaredFeatureValidator(nodes: Pick<Storage, 'get'>): AdmissionPlugin {
  return {
    name: 'NodeDeclaredFeatureValidator',
    resources: ['pods'],
    async validate(attributes) {
      const { object: pod, oldObject: old, subresource } = attributes;
      if (pod === undefined || old === undefined || subresource !== 'resize') return;
      const nodeName = textAt(pod, 'spec', 'nodeName');
      if (nodeName === '' || pod.metadata.generation === old.metadata.generation) return;
      const needed = Object.entries(FEATURES)
        .filter(([, partOf]) => !sameJson(partOf(pod), partOf(old)))
        .map(([feature]) => feature);
      if (needed.length === 0) return;
      const node = await find(nodes, nodeName);
      if (node === undefined) throw refusal(attributes, `node ${quoted(nodeName)} not found`);
      const declared = textsAt(node, 'status', 'declaredFeatures');
      const missing = needed.filter((feature) => !declared.includes(feature));
      if (missing.length === 0) return;
      throw refusal(
        attributes,
        `pod update requires features ${missing.join(', ')} ` +
          `which are not available on node ${quoted(nodeName)}`,
      );
    },
  };
}
