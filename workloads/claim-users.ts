/** Which Pods use a claim. */
import { keyIn, type Lister, type Pod, type Volume } from '../apiserver/controllers';
import { claimsOf } from './scheduler';

export function claimKeysOf(pod: Pod): readonly string[] {
  return claimsOf(pod).map(({ name }) => keyIn(pod.metadata.namespace, name));
}

/** k8s: a volume that no container uses is not mounted. */
export function usedVolumes({ spec }: Pod): readonly Volume[] {
  const uses = [...(spec.initContainers ?? []), ...spec.containers].flatMap(
    ({ volumeMounts = [], volumeDevices = [] }) => [...volumeMounts, ...volumeDevices],
  );
  return (spec.volumes ?? []).filter(({ name }) => uses.some((use) => use.name === name));
}

/** The keys of the claims that the kubelet mounts for a Pod. */
export function mountedClaimKeysOf(pod: Pod): readonly string[] {
  return claimKeysOf({ ...pod, spec: { ...pod.spec, volumes: usedVolumes(pod) } });
}

/** Returns the lookup of Pods by the key of a claim. */
export function usersOfClaims(pods: Lister<Pod>): (claimKey: string) => Pod[] {
  return pods.index('claim', claimKeysOf);
}
