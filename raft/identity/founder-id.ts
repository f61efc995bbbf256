/** Derives the IDs of founding members. Members that are added later have random ones. */
import { hexDigest } from '../../base/digest';

/** Every founder derives this ID on its own, so the derivation must never change. */
export function founderIdOf(clusterId: string, name: string): string {
  return hexDigest('sha256', `${clusterId}/${name}`).slice(0, 16);
}
