/** Keeps pods off a new Node until it reports Ready; `controllers/node-taints` lifts the taint. */
import { objectAt, objectsAt } from '../../machinery/fields';
import type { JsonObject } from '../../machinery/object';
import type { AdmissionPlugin } from '../plugin';

const NOT_READY = { key: 'node.kubernetes.io/not-ready', effect: 'NoSchedule' };

/** Whether this is the taint that a new Node gets. */
export function isNotReadyTaint({ key, effect }: JsonObject): boolean {
  return key === NOT_READY.key && effect === NOT_READY.effect;
}

export const taintNodesByCondition: AdmissionPlugin = {
  name: 'TaintNodesByCondition',
  resources: ['nodes'],
  mutate({ object: node, operation, subresource }) {
    const taints = objectsAt(node, 'spec', 'taints');
    const isNew = node !== undefined && operation === 'create' && subresource === '';
    if (!isNew || taints.some(isNotReadyTaint)) return Promise.resolve(node);
    const spec = { ...objectAt(node, 'spec'), taints: [...taints, NOT_READY] };
    return Promise.resolve({ ...node, spec });
  },
};
