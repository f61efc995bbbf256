/**
 * Lets pods tolerate a not-ready or unreachable node for five minutes, unless they have their own
 * toleration for that taint (K74).
 */
import { objectsAt, textAt } from '../../machinery/fields';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import type { AdmissionAttributes, AdmissionPlugin } from '../plugin';
import { withSpec } from './pods';

const TAINTS = ['node.kubernetes.io/not-ready', 'node.kubernetes.io/unreachable'];
const EFFECT = 'NoExecute';
const TOLERATION_SECONDS = 300;

export const defaultTolerationSeconds: AdmissionPlugin = {
  name: 'DefaultTolerationSeconds',
  resources: ['pods'],
  mutate: (attributes: AdmissionAttributes): Promise<KubernetesObject | undefined> => {
    const { object: pod } = attributes;
    if (pod === undefined || attributes.subresource !== '') return Promise.resolve(pod);
    const given = objectsAt(pod, 'spec', 'tolerations');
    const missing = TAINTS.filter((key) => !given.some((each) => tolerates(each, key)));
    if (missing.length === 0) return Promise.resolve(pod);
    const added = missing.map((key) => ({
      effect: EFFECT,
      key,
      operator: 'Exists',
      tolerationSeconds: TOLERATION_SECONDS,
    }));
    return Promise.resolve(withSpec(pod, { tolerations: [...given, ...added] }));
  },
};

/** An empty key or effect matches every taint. */
function tolerates(toleration: JsonObject, taint: string): boolean {
  const key = textAt(toleration, 'key');
  const effect = textAt(toleration, 'effect');
  return (key === '' || key === taint) && (effect === '' || effect === EFFECT);
}
