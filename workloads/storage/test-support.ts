/** Shorthands for the tests of volumes. Each write resolves once the controllers are idle. */
import {
  isPodReady,
  PERSISTENT_VOLUME_CLAIMS as CLAIMS,
  PERSISTENT_VOLUMES as VOLUMES,
  PODS,
  STORAGE_CLASSES,
  type PersistentVolumeClaimSpec,
  type PersistentVolumeSpec,
  type PodSpec,
  type StorageClass,
} from '../../apiserver/controllers';
import { APP, type PodSimulation } from '../test-support/pods';

export const accessModes = ['ReadWriteOnce' as const];
export const sized = (storage: string) => ({ resources: { requests: { storage } } });
export const named = (name: string) => ({ metadata: { namespace: 'default', name } });

export const HOST = 'kubernetes.io/hostname';
export const ZONE = 'topology.kubernetes.io/zone';
export const node = (number: number) => `keelson-node-${number}`;
export const on = (key: string, value: string) => ({
  nodeSelectorTerms: [{ matchExpressions: [{ key, operator: 'In' as const, values: [value] }] }],
});
export const using = (...claims: string[]): Partial<PodSpec> => ({
  containers: [{ ...APP, volumeMounts: claims.map((name) => ({ name, mountPath: `/${name}` })) }],
  volumes: claims.map((name) => ({ name, persistentVolumeClaim: { claimName: name } })),
});

/** `sim` is called at each use, so the simulation may start later. */
export function shorthands(sim: () => PodSimulation) {
  async function settled<T>(write: Promise<T>) {
    await write;
    await sim().idle();
  }

  const claimOf = (name: string) => sim().client.get(CLAIMS, `default/${name}`);
  const volumeOf = async (name: string) => (await claimOf(name))?.spec.volumeName;
  const phaseOf = async (name: string) => (await sim().client.get(VOLUMES, name))?.status.phase;
  const eventsOf = async (name: string) =>
    (await sim().events(named(name))).map(({ reason, count }) => `${reason} ${count}`);

  const addClaim = (name: string, spec: PersistentVolumeClaimSpec = {}) =>
    settled(
      sim().client.create(CLAIMS, {
        ...named(name),
        spec: { accessModes, ...sized('2Gi'), ...spec },
      }),
    );

  function addVolume(name: string, storage: string, more: PersistentVolumeSpec = {}) {
    const spec = { accessModes, capacity: { storage }, hostPath: { path: '/data' }, ...more };
    return settled(sim().client.create(VOLUMES, { metadata: { name }, spec }));
  }

  const runOn = (number: number, name: string, claim: string) =>
    sim().run(name, { ...using(claim), nodeName: node(number) });
  const isReady = async (name: string) => isPodReady(await sim().pod(name));
  const remove = (name: string, gracePeriodSeconds?: number) =>
    settled(sim().client.delete(PODS, named(name), { gracePeriodSeconds }));
  const change = (name: string, spec: object) =>
    settled(sim().client.patch(CLAIMS, named(name), { spec: { ...spec } }));
  const lastEvent = async (name: string) => (await sim().story(name)).at(-1);
  const addClass = (name: string, more: Partial<StorageClass>) =>
    settled(
      sim().client.create(STORAGE_CLASSES, {
        provisioner: 'volumes.keelson.dev',
        ...more,
        metadata: { name },
      }),
    );

  return {
    settled,
    claimOf,
    volumeOf,
    phaseOf,
    eventsOf,
    addClaim,
    addVolume,
    runOn,
    isReady,
    remove,
    change,
    lastEvent,
    addClass,
  };
}
