/** The StatefulSet controller: carries out the steps of `plan.ts` and records the status. */
import {
  claimOwned,
  CONTROLLER_REVISIONS,
  keyOf,
  PERSISTENT_VOLUME_CLAIMS,
  PODS,
  sameStatus,
  STATEFUL_SETS,
  watch,
  type Controller,
  type Pod,
  type StatefulSet,
} from '../../../apiserver/controllers';
import type { SimulationContext } from '../../context';
import { requeueAfter, untilAvailableMs } from '../availability';
import { recordTemplate } from '../history';
import { collectChanges, runAll } from '../pacing';
import { claimName, ordinalOf } from './identity';
import { Members } from './members';
import { orphaning } from './orphaning';
import {
  expiredRevisions,
  planPods,
  revisionFor,
  statefulSetStatus,
  type Observation,
  type Visit,
} from './plan';

/** The `statefulset` controller. */
export function statefulSetController(context: SimulationContext): Controller {
  const { client, clock, gates } = context;
  const sets = context.lister(STATEFUL_SETS);
  const pods = context.lister(PODS);
  const revisions = context.lister(CONTROLLER_REVISIONS);
  const members = new Members(context);
  const setsWithClaims = sets.index('claim-prefix', claimPrefixes);
  const { isOrphaning, onDeletion, observeDeletion } = orphaning(context);

  async function report(before: Observation): Promise<void> {
    const { set } = before;
    const observed = { ...before, pods: byOrdinal(set, pods.ownedBy(set.metadata.uid)) };
    const status = statefulSetStatus(observed);
    if (!sameStatus(status, set.status))
      await client.updateStatus(STATEFUL_SETS, { ...set, status });
    for (const each of expiredRevisions(observed)) await client.delete(CONTROLLER_REVISIONS, each);
  }

  return {
    for: STATEFUL_SETS,
    owns: [PODS, CONTROLLER_REVISIONS],
    watches: [
      onDeletion,
      watch(PERSISTENT_VOLUME_CLAIMS, (claim) =>
        setsWithClaims(keyOf(claim).replace(/-\d+$/, '')).map(keyOf),
      ),
    ],
    async reconcile(key) {
      await collectChanges(context.realClock, sets.get(key)?.status.replicas ?? 0);
      const set = sets.get(key);
      if (set === undefined) return undefined;
      if (isOrphaning(set)) return observeDeletion(set);
      const history = await recordTemplate(context, revisions, set);
      const owned = await claimOwned(client, pods, set, (pod) => ordinalOf(set, pod) !== undefined);
      const observed = { set, pods: byOrdinal(set, owned), history, gates, nowMs: clock.wallMs() };
      try {
        if (set.metadata.deletionTimestamp === undefined) await advance(members, observed);
      } finally {
        await report(observed);
      }
      const minReadySeconds = set.spec.minReadySeconds ?? 0;
      return requeueAfter(untilAvailableMs(owned, { minReadySeconds, nowMs: observed.nowMs }));
    },
  };
}

/** The keys of the set's claims, without the ordinal. */
function claimPrefixes({ metadata, spec }: StatefulSet): string[] {
  const names = (spec.volumeClaimTemplates ?? []).map((each) => claimName(each, metadata.name));
  return names.map((name) => keyOf({ metadata: { ...metadata, name } }));
}

function byOrdinal(set: StatefulSet, pods: readonly Pod[]): Map<number, Pod> {
  const found = new Map<number, Pod>();
  for (const pod of pods) {
    const ordinal = ordinalOf(set, pod);
    if (ordinal !== undefined) found.set(ordinal, pod);
  }
  return found;
}

async function advance(members: Members, observed: Observation): Promise<void> {
  const { set } = observed;
  const { visits, surplus, deletions } = planPods(observed);
  const creation = visits.find(({ action }) => action === 'create');
  if (creation !== undefined && members.rejectsOversize(set, creation.ordinal)) return;
  if (set.spec.podManagementPolicy === 'Parallel') {
    // Pods that need nothing count in the batches, which decides the ordinals that a failure stops.
    await runAll(visits.map((each) => () => visit(members, observed, each)));
  } else {
    for (const each of visits) await visit(members, observed, each);
  }
  await runAll(surplus.map((pod) => () => members.handOverClaims(set, pod)));
  await runAll(deletions.map((pod) => () => members.delete(set, pod)));
}

async function visit(members: Members, observed: Observation, next: Visit): Promise<void> {
  const { set } = observed;
  if (next.action === 'create') {
    return members.create(set, next.ordinal, revisionFor(next.ordinal, observed));
  }
  if (next.action === 'delete') return members.delete(set, next.pod);
  await members.supplyClaims(set, next.pod);
  if (next.action === 'repair') await members.repair(set, next.ordinal, next.pod);
}
