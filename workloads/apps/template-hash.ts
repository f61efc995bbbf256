/** The hashes in the names of ReplicaSets and ControllerRevisions. Pure. */
import type { ObjectMeta, PodTemplateSpec } from '../../apiserver/controllers';
import { canonicalJson } from '../../apiserver/machinery/json';
import type { Json } from '../../apiserver/machinery/object';
import { escapeLikeGo } from '../../apiserver/workbench-surface';

/** What Kubernetes writes for the digits 0 to 9, so that a hash never spells a word. */
const DIGIT_LETTERS = '456789bcdf';
const FNV_OFFSET_BASIS = 0x811c_9dc5;
const FNV_PRIME = 0x0100_0193;

/**
 * Returns the 32-bit FNV-1 hash of the value's JSON and the collision count. StatefulSets get the
 * same hash as in a cluster. For other kinds Kubernetes hashes a dump of its Go structs, which
 * changes between releases.
 */
export function templateHash(value: Json, collisionCount: number): string {
  const text = escapeLikeGo(canonicalJson(value)) + String(collisionCount);
  let hash = FNV_OFFSET_BASIS;
  for (const byte of new TextEncoder().encode(text)) hash = Math.imul(hash, FNV_PRIME) ^ byte;
  return String(hash >>> 0).replace(/\d/g, (digit) => DIGIT_LETTERS.charAt(Number(digit)));
}

/**
 * Spells each unset `creationTimestamp` of a template in one way, by default as absent. Kubernetes
 * wrote `null` before 1.34, and a template must equal its earlier copies after an upgrade.
 */
export function withUnsetTimestamps(template: PodTemplateSpec = {}, unset?: null): PodTemplateSpec {
  const stamped = <T extends { readonly metadata?: ObjectMeta | undefined }>(owner: T): T => {
    const creationTimestamp = owner.metadata?.creationTimestamp ?? unset;
    return { ...owner, metadata: { ...owner.metadata, creationTimestamp } };
  };
  const volumes = template.spec?.volumes?.map((volume) => {
    const claim = volume.ephemeral?.volumeClaimTemplate;
    return claim ? { ...volume, ephemeral: { volumeClaimTemplate: stamped(claim) } } : volume;
  });
  return stamped({ ...template, spec: template.spec && { ...template.spec, volumes } });
}
