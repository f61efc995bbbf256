/** Keeps the mirrors of the Nodes' static Pods, and reports a change that they would not follow. */
import { isDeepStrictEqual } from 'node:util';
import {
  CONFIG_MAPS,
  controllerRef,
  keyIn,
  keyOf,
  NODES,
  PODS,
  watch,
  watchChanges,
  type Controller,
} from '../../apiserver/controllers';
import type { SimulationContext } from '../context';
import { hasFailed } from '../simulated-node';

const NAMESPACE = 'kube-system';
const COREFILE_KEY = `${NAMESPACE}/coredns`;
const MIRROR = { 'kubernetes.io/config.mirror': 'keelson', 'kubernetes.io/config.source': 'file' };
const COREFILE_IGNORED = "This change has no effect: keelson's name server reads no Corefile";

/**
 * A part of the `nodes` controller; undefined without static Pods. Its keys are those of the mirror
 * Pods, and of the ConfigMap `coredns` once that has changed.
 */
export function staticPodsController(context: SimulationContext): Controller | undefined {
  const wanted = new Map(
    (context.workloads.nodes?.named ?? []).flatMap(({ name: nodeName, staticPods = [] }) =>
      staticPods.map((pod) => {
        const name = `${pod.name}-${nodeName}`;
        return [keyIn(NAMESPACE, name), { ...pod, name, nodeName }] as const;
      }),
    ),
  );
  if (wanted.size === 0) return undefined;
  const nodes = context.lister(NODES);
  const pods = context.lister(PODS);
  const configMaps = context.lister(CONFIG_MAPS);
  const events = context.recorder('kubelet');
  return {
    watches: [
      watch(NODES, () => wanted.keys()),
      watch(PODS, (pod) => (wanted.has(keyOf(pod)) ? [keyOf(pod)] : [])),
      watchChanges(CONFIG_MAPS, (previous, current) => {
        if (previous === undefined || keyOf(previous) !== COREFILE_KEY) return [];
        return isDeepStrictEqual(previous.data, current?.data) ? [] : [COREFILE_KEY];
      }),
    ],
    async reconcile(key) {
      const corefile = key === COREFILE_KEY ? configMaps.get(key) : undefined;
      if (corefile !== undefined) events.warning(corefile, 'ProcessLimitation', COREFILE_IGNORED);
      const pod = wanted.get(key);
      if (pod === undefined || pods.get(key) !== undefined) return undefined;
      const { name, labels, spec, nodeName } = pod;
      const node = nodes.get(nodeName);
      if (node === undefined || hasFailed(node)) return undefined;
      const ownerReferences = [controllerRef(node)];
      await context.client.create(PODS, {
        metadata: { namespace: NAMESPACE, name, labels, annotations: MIRROR, ownerReferences },
        spec: { ...spec, nodeName },
      });
      return undefined;
    },
  };
}
