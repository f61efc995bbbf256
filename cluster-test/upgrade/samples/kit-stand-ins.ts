/** The objects and the operator that the samples of the test kit take for granted. */
import type { Keelson, ObjectTarget } from '../../../testing';

const CONFIG_MAPS = '/api/v1/namespaces/default/configmaps';

/** The globals of a sample that uses a running `k`. */
export async function kitStandIns(k: Keelson): Promise<object> {
  await k.apply('objects.yaml');
  const operator = await k.addUser({ name: 'operator', groups: ['system:masters'] });
  const body = { metadata: { name: 'made-by-operator' } };
  const faults: Keelson['faults'] = {
    ...k.faults,
    add: async (spec) => {
      const fault = await k.faults.add(spec);
      // Not awaited: the fault holds the request until the sample releases it.
      if (spec.action === 'hold') {
        void Promise.allSettled([
          operator.fetch(`${CONFIG_MAPS}/made-by-operator`, { method: 'PUT', body }),
        ]);
      }
      return fault;
    },
  };
  const waitFor = async (target: ObjectTarget, ...rest: [never]): Promise<unknown> => {
    if (rest[0] === 'deleted') await k.delete(target);
    return k.waitFor(target, ...rest);
  };
  return {
    k: { ...k, faults, waitFor },
    changeTheObject: () => k.apply({ apiVersion: 'v1', kind: 'ConfigMap', ...body }),
    startMyOperator: async () => {
      await operator.fetch(CONFIG_MAPS, { method: 'POST', body });
      await k.apply({ apiVersion: 'example.com/v1', kind: 'Widget', metadata: { name: 'a' } });
    },
  };
}
