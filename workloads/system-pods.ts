/** How the parts of the simulation recognize a cluster's own Pods, whose work keelson does. */
import type { Container, Pod } from '../apiserver/controllers';

/**
 * The registry of images that are never pulled or run. With another image, a container is ordinary.
 */
export const SYSTEM_REGISTRY = 'simulated.keelson.dev';

/** The key of the cluster's name server among the Services. */
export const DNS_SERVICE_KEY = 'kube-system/kube-dns';

/** Whether the container is simulated, whichever images are loaded, mapped or pulled. */
export function isSystemContainer({ image = '' }: Container): boolean {
  return image.startsWith(`${SYSTEM_REGISTRY}/`);
}

/** Whether all its containers are those of the system. */
export function isSystemPod({ spec }: Pod): boolean {
  return spec.containers.every(isSystemContainer);
}
