/** Scenarios in which finalizers and slow containers hold up the deletion of a workload. */
import {
  DAEMON_SETS,
  DEPLOYMENTS,
  JOBS,
  PODS,
  REPLICA_SETS,
  SERVICES,
  STATEFUL_SETS,
  type Kind,
} from '../../../apiserver/controllers';
import type { JsonObject } from '../../../apiserver/machinery/object';
import type { Random } from '../../../base/ports/random';
import {
  claimTemplates,
  create,
  deleteAll,
  LABELS,
  patch,
  PORTS,
  PROPAGATION_POLICIES,
  remove,
  SELECTOR,
  template,
  together,
  type Step,
} from './scenario';

const FINALIZER = 'example.com/hold';

/** Adds the finalizer to all objects of a kind, or removes it. */
function setHeld(kind: Kind, isHeld: boolean): Step {
  const metadata = { [isHeld ? 'finalizers' : '$deleteFromPrimitiveList/finalizers']: [FINALIZER] };
  return {
    title: `${isHeld ? 'hold' : 'release'} ${kind.resource}`,
    run: async (client, namespace) => {
      for (const object of await client.list(kind, { namespace })) {
        if (object.metadata.finalizers?.includes(FINALIZER) !== true && !isHeld) continue;
        await client.patch(kind, object, { metadata }, { type: 'strategic' });
      }
    },
  };
}

const forceOutPods: Step = {
  title: 'force out the terminating pods',
  run: async (client, namespace) => {
    for (const pod of await client.list(PODS, { namespace })) {
      if (!pod.metadata.deletionGracePeriodSeconds) continue;
      await client.delete(PODS, pod, { gracePeriodSeconds: 0 });
    }
  },
};

function workloadOf(random: Random, isSlow: boolean): readonly [Kind, JsonObject] {
  const image = isSlow ? 'lingering:1' : 'endless:1';
  const grace = { terminationGracePeriodSeconds: 3600 };
  const spec = { selector: SELECTOR, template: template(image, grace) };
  const stateful = {
    volumeClaimTemplates: claimTemplates(random.pick([[], ['data']])),
    persistentVolumeClaimRetentionPolicy: { whenDeleted: random.pick(['Retain', 'Delete']) },
  };
  const batch = template(image, { ...grace, restartPolicy: 'Never' });
  return random.pick<readonly [Kind, JsonObject]>([
    [DEPLOYMENTS, { ...spec, replicas: 2 }],
    [REPLICA_SETS, { ...spec, replicas: 2 }],
    [STATEFUL_SETS, { ...spec, replicas: 2, ...stateful }],
    [DAEMON_SETS, spec],
    [JOBS, { parallelism: 2, completions: 2, template: batch }],
  ]);
}

/** One workload behind a Service, from its deletion until the last finalizer is gone. */
function* deletion(random: Random, policy: string): Iterable<Step> {
  const isSlow = random.below(3) === 0;
  const [kind, spec] = workloadOf(random, isSlow);
  const between = kind === DEPLOYMENTS ? [REPLICA_SETS] : [];
  const held = [kind, ...between, PODS].filter(() => random.below(3) > 0);
  yield together(create(SERVICES, { selector: LABELS, ports: PORTS }), create(kind, spec));
  yield together(...held.map((each) => setHeld(each, true)), remove(kind, policy));
  if (held.includes(kind)) {
    const field = kind === JOBS ? 'parallelism' : 'replicas';
    const changes =
      kind === DAEMON_SETS ? { minReadySeconds: 1 } : { [field]: random.pick([1, 3]) };
    yield random.pick([patch(kind, changes), deleteAll(PODS), deleteAll(PODS)]);
  }
  for (const each of random.pick([held, held.toReversed()])) yield setHeld(each, false);
  if (isSlow) yield forceOutPods;
}

/** By name: one for each propagation policy. */
export const DELETION_SCENARIOS = Object.fromEntries(
  PROPAGATION_POLICIES.map((policy) => [
    `${policy.toLowerCase()}Deletion`,
    (random: Random) => deletion(random, policy),
  ]),
);
