/** Rejects an in-place resize that the pod's Node could never carry out. */
import type { FeatureGates } from '../../features';
import { amountsAt, amountsOfPod } from '../../machinery/amounts';
import { objectAt, objectsAt, textAt } from '../../machinery/fields';
import { sameJson } from '../../machinery/json';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import { forbidden, forbiddenWithCauses, quoted } from '../../machinery/status';
import type { Storage } from '../../storage';
import type { AdmissionPlugin } from '../plugin';
import { find } from './lookup';

/** The message shows CPU in millicores and memory in bytes. */
const NANOS_PER_UNIT = { cpu: 1_000_000n, memory: 1_000_000_000n };

export function podResizeValidator(
  nodes: Pick<Storage, 'get'>,
  gates: FeatureGates,
): AdmissionPlugin {
  return {
    name: 'PodResizeValidator',
    resources: ['pods'],
    async validate({ object: pod, oldObject, resource, subresource, name }) {
      if (pod === undefined || subresource !== 'resize') return;
      const nodeName = textAt(pod, 'spec', 'nodeName');
      if (nodeName === '' || pod.metadata.generation === oldObject?.metadata.generation) return;
      const node = await find(nodes, nodeName);
      if (node === undefined) throw forbidden(resource, name, `node ${quoted(nodeName)} not found`);
      const os = node.metadata.labels?.['kubernetes.io/os'] ?? 'linux';
      if (os !== 'linux') {
        const detail = `node ${quoted(nodeName)} is ${quoted(os)}`;
        const message = `pod resize is only supported on linux nodes, ${detail}`;
        throw forbiddenWithCauses(resource, name, message, [{ reason: 'UnsupportedPlatform' }]);
      }
      const isSame = sameJson(requestsIn(pod), requestsIn(oldObject));
      if (isSame && gates.isEnabled('ResizeFitsOnlyIfChanged')) return;
      const lacking = shortages(pod, node);
      if (lacking.length === 0) return;
      const message = `node didn't have enough allocatable resources: ${lacking.join('; ')}`;
      throw forbiddenWithCauses(resource, name, message, [{ reason: 'NodeCapacity' }]);
    },
  };
}

function requestsIn(pod: KubernetesObject | undefined): readonly JsonObject[] {
  const spec = objectAt(pod, 'spec');
  const owners = [spec, ...objectsAt(spec, 'initContainers'), ...objectsAt(spec, 'containers')];
  return owners.map((each) => objectAt(each, 'resources', 'requests'));
}

function shortages(pod: KubernetesObject, node: KubernetesObject): readonly string[] {
  const requests = amountsOfPod(pod['spec'], 'requests');
  const allocatable = amountsAt(node, 'status', 'allocatable');
  return Object.entries(NANOS_PER_UNIT).flatMap(([name, unit]) => {
    const requested = requests.get(name)?.nanos ?? 0n;
    const available = allocatable.get(name)?.nanos ?? 0n;
    if (requested <= available) return [];
    const show = (nanos: bigint): string => String((nanos + unit - 1n) / unit);
    return [`${name}, requested: ${show(requested)}, allocatable: ${show(available)}`];
  });
}
