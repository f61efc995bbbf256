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
  type ControllerContext,
  type Pod,
  type StatefulSet,
} from '../../../apiserver/controllers';
import { requeueAfter, untilAvailableMs } from '../availability';
import { recordTemplate } from '../history';
import { collectChanges, runAll } from '../pacing';
import { claimName, ordinalOf } from './identity';
import { Members } from './members';
import {
  expiredRevisions,
  planPods,
  revisionFor,
  statefulSetStatus,
  type Observation,
} from './plan';

/** The `statefulset` controller. */
export function statefulSetController(context: ControllerContext): Controller {
  const { client, clock } = context;
  const sets = context.lister(STATEFUL_SETS);
  const pods = context.lister(PODS);
  const revisions = context.lister(CONTROLLER_REVISIONS);
  const members = new Members(context);
  const setsWithClaims = sets.index('claim-prefix', claimPrefixes);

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
      watch(PERSISTENT_VOLUME_CLAIMS, (claim) =>
        setsWithClaims(keyOf(claim).replace(/-\d+$/, '')).map(keyOf),
      ),
    ],
    async reconcile(key) {
      await collectChanges(context.realClock, sets.get(key)?.status.replicas ?? 0);
      const set = sets.get(key);
      if (set === undefined || set.metadata.deletionTimestamp !== undefined) return undefined;
      const history = await recordTemplate(
        { client, revisions },
        set,
        await claimOwned(client, revisions, set),
      );
      const owned = await claimOwned(client, pods, set, (pod) => ordinalOf(set, pod) !== undefined);
      const observed = { set, pods: byOrdinal(set, owned), history, nowMs: clock.wallMs() };
      try {
        await advance(members, observed);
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

/** Repairs come first: a surplus Pod must own its claims before it is deleted. */
async function advance(members: Members, observed: Observation): Promise<void> {
  const { set, pods } = observed;
  await runAll([...pods].flatMap(([ordinal, pod]) => members.repairs(set, ordinal, pod)));
  const { creations, deletions } = planPods(observed);
  await runAll(deletions.map((pod) => () => members.delete(set, pod)));
  if (creations[0] === undefined || members.rejectsOversize(set, creations[0])) return;
  await runAll(creations.map((at) => () => members.create(set, at, revisionFor(at, observed))));
}
