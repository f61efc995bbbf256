/** The status of a StatefulSet that is deleted with the policy `Orphan`. */
import {
  CONTROLLER_REVISIONS,
  selectorMatcher,
  selectorOf,
  STATEFUL_SETS,
  watchChanges,
  type ControllerContext,
  type StatefulSet,
  type Watch,
} from '../../../apiserver/controllers';

interface Orphaning {
  readonly isOrphaning: (set: StatefulSet) => boolean;
  readonly onDeletion: Watch;
  /** Writes the only change of the status: the generation that the deletion gave the set. */
  readonly observeDeletion: (set: StatefulSet) => Promise<undefined>;
}

/** Call it while creating the controller. */
export function orphaning({ client, lister }: ControllerContext): Orphaning {
  const revisions = lister(CONTROLLER_REVISIONS);

  /** k8s: a deleted set cannot adopt its orphaned revisions, which fails every sync. */
  function isOrphaning(set: StatefulSet): boolean {
    const { deletionTimestamp, finalizers = [], namespace } = set.metadata;
    if (deletionTimestamp === undefined) return false;
    const matches = selectorMatcher(selectorOf(set));
    const orphans = revisions.orphansIn(namespace);
    return (
      finalizers.includes('orphan') || orphans.some(({ metadata }) => matches(metadata.labels))
    );
  }

  /** By uid, the generation at deletion. k8s: one sync sees it before anything is orphaned. */
  const deletionGenerations = new Map<string, number | undefined>();
  const onDeletion = watchChanges(STATEFUL_SETS, (previous, current) => {
    if (previous === undefined) return [];
    const { uid, deletionTimestamp } = previous.metadata;
    if (current?.metadata.uid !== uid) deletionGenerations.delete(uid);
    else if (deletionTimestamp === undefined && current.metadata.deletionTimestamp !== undefined) {
      deletionGenerations.set(uid, current.metadata.generation);
    }
    return [];
  });

  async function observeDeletion(set: StatefulSet): Promise<undefined> {
    const observedGeneration = deletionGenerations.get(set.metadata.uid) ?? 0;
    if (observedGeneration <= (set.status.observedGeneration ?? 0)) return;
    await client.updateStatus(STATEFUL_SETS, {
      ...set,
      status: { ...set.status, observedGeneration },
    });
  }

  return { isOrphaning, onDeletion, observeDeletion };
}
