/**
 * The ControllerRevisions of StatefulSets and DaemonSets.
 *
 * A revision holds a strategic merge patch that restores a template. `kubectl rollout undo` applies
 * it, and compares it byte by byte with a patch that it builds itself, so keys are in Go's order.
 */
import { utf8 } from '../../base/encoding/bytes';
import {
  claimOwned,
  CONTROLLER_REVISIONS,
  controllerRef,
  keyIn,
  type ControllerRevision,
  type DaemonSet,
  type Draft,
  type Lister,
  type PodTemplateSpec,
  type StatefulSet,
} from '../../apiserver/controllers';
import type { FeatureGates } from '../../apiserver/features';
import { objectAt } from '../../apiserver/machinery/fields';
import { canonicalJson, parseTrustedJson, sameJson } from '../../apiserver/machinery/json';
import type { SimulationContext } from '../context';
import { byAge } from './order';
import { templateHash, withUnsetTimestamps } from './template-hash';

/** On a Pod: its revision's hash (DaemonSet) or name (StatefulSet). */
export const REVISION_LABEL = 'controller-revision-hash';
const NAME_PREFIX_LENGTH_MAX = 223;

type Owner = StatefulSet | DaemonSet;

/** The revisions of one owner. */
export interface History {
  /** The revision that has the owner's template. */
  readonly latest: ControllerRevision;
  /** The owner's other revisions, lowest number first. */
  readonly old: readonly ControllerRevision[];
  readonly collisionCount: number;
}

/** Returns the template that a revision restores. */
export function templateOf(revision: ControllerRevision): PodTemplateSpec {
  const { metadata, spec } = objectAt(revision.data, 'spec', 'template') as PodTemplateSpec;
  return withUnsetTimestamps({ metadata, spec });
}

function hasTemplate(revision: ControllerRevision, { spec }: Owner): boolean {
  return sameJson(templateOf(revision), withUnsetTimestamps(spec.template));
}

function newRevision(
  owner: Owner,
  revision: number,
  collisionCount: number,
  gates: FeatureGates,
): Draft<ControllerRevision> {
  const { metadata, spec } = owner;
  const unset = gates.isEnabled('RevisionOmitsNullTimestamp') ? undefined : null;
  const patch = {
    spec: { template: { ...withUnsetTimestamps(spec.template, unset), $patch: 'replace' } },
  };
  const hash = templateHash(patch, collisionCount);
  const hashLabel = owner.kind === 'DaemonSet' ? REVISION_LABEL : 'controller.kubernetes.io/hash';
  return {
    metadata: {
      name: `${metadata.name.slice(0, NAME_PREFIX_LENGTH_MAX)}-${hash}`,
      namespace: metadata.namespace,
      labels: { ...spec.template.metadata?.labels, [hashLabel]: hash },
      annotations: metadata.annotations,
      ownerReferences: [controllerRef(owner)],
    },
    data: parseTrustedJson(utf8(canonicalJson(patch))),
    revision,
  };
}

/**
 * Claims the owner's revisions, and makes its template the highest: a new one or, in a rollback, an
 * old one. For an owner that is being deleted, a missing one is not stored: the garbage collector
 * would delete it.
 */
export async function recordTemplate(
  { client, gates }: Pick<SimulationContext, 'client' | 'gates'>,
  revisions: Lister<ControllerRevision>,
  owner: Owner,
): Promise<History> {
  const owned = await claimOwned(client, revisions, owner);
  const sorted = owned.toSorted((a, b) => a.revision - b.revision || byAge(a, b));
  const found = sorted.findLast((each) => hasTemplate(each, owner));
  const old = sorted.filter((each) => each !== found);
  const revision = (old.at(-1)?.revision ?? 0) + 1;
  let collisionCount = owner.status.collisionCount ?? 0;
  if (found !== undefined) {
    if (found.revision >= revision) return { latest: found, old, collisionCount };
    const latest = await client.update(CONTROLLER_REVISIONS, { ...found, revision });
    return { latest, old, collisionCount };
  }
  for (; ; collisionCount++) {
    const draft = newRevision(owner, revision, collisionCount, gates);
    const holder = revisions.get(keyIn(draft.metadata.namespace, draft.metadata.name ?? ''));
    // A holder with the same template was left by a deleted owner of the same name.
    if (holder !== undefined && !hasTemplate(holder, owner)) continue;
    if (owner.metadata.deletionTimestamp !== undefined) {
      return { latest: draft as ControllerRevision, old, collisionCount };
    }
    const latest = holder ?? (await client.create(CONTROLLER_REVISIONS, draft));
    return { latest, old, collisionCount };
  }
}
