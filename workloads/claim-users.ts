/** Which Pods use a claim. */
import { keyIn, type Lister, type Pod } from '../apiserver/controllers';
import { claimsOf } from './scheduler';

/** The keys of a Pod's claims. */
export function claimKeysOf(pod: Pod): readonly string[] {
  return claimsOf(pod).map(({ name }) => keyIn(pod.metadata.namespace, name));
}

/** Returns the lookup of Pods by the key of a claim. */
export function usersOfClaims(pods: Lister<Pod>): (claimKey: string) => Pod[] {
  return pods.index('claim', claimKeysOf);
}
