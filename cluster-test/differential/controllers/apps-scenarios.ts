/** Scenarios for Deployments, ReplicaSets, StatefulSets and DaemonSets. */
import {
  DAEMON_SETS,
  DEPLOYMENTS,
  PODS,
  REPLICA_SETS,
  RESOURCE_QUOTAS,
  SERVICES,
  STATEFUL_SETS,
} from '../../../apiserver/controllers';
import type { Random } from '../../../base/ports/random';
import {
  activeAtMost,
  createdInOrder,
  deletedInReverse,
  oneImageAtATime,
  readyAtLeast,
  replicasAtMost,
  type Invariant,
} from './invariants';
import {
  claimTemplates,
  create,
  deleteAll,
  LABELS,
  patch,
  PORTS,
  remove,
  SELECTOR,
  template,
  together,
  type Step,
} from './scenario';

/** The number of simulated Nodes. */
const NODES = 3;
const IMAGES = ['app:1', 'app:2', 'app:3', 'app:4'];

function other<T>(random: Random, values: readonly T[], current: T): T {
  return random.pick(values.filter((value) => value !== current));
}

/** Rollouts, also stuck ones and back to an earlier template, between scaling and pauses. */
export function* rollingDeployment(random: Random): Iterable<Step> {
  const [maxSurge, maxUnavailable] = random.pick<readonly [number | string, number | string]>([
    ['25%', '25%'],
    [1, 0],
    [0, 1],
    [2, 2],
    ['50%', 0],
    [0, '40%'],
  ]);
  let replicas = 2 + random.below(5);
  let image = 'app:1';
  let paused = false;
  const limits = (): readonly Invariant[] => {
    const of = (value: number | string): number =>
      typeof value === 'number' ? value : (parseInt(value) * replicas) / 100;
    const surge = Math.ceil(of(maxSurge));
    const unavailable = Math.max(Math.floor(of(maxUnavailable)), surge === 0 ? 1 : 0);
    return [replicasAtMost(replicas + surge), readyAtLeast(replicas - unavailable)];
  };
  const strategy = { rollingUpdate: { maxSurge, maxUnavailable } };
  const spec = { replicas, strategy, selector: SELECTOR, template: template(image) };
  yield together(
    create(SERVICES, { selector: LABELS, ports: PORTS }),
    create(DEPLOYMENTS, { ...spec, revisionHistoryLimit: random.pick([1, 10]) }, ...limits()),
  );
  for (let choice = 0; ; choice = random.below(7)) {
    if (choice < 4) {
      image = other(random, [...IMAGES, 'stuck:1', 'stuck:2'], image);
      yield patch(DEPLOYMENTS, { template: template(image) }, ...limits());
    } else if (choice < 6) {
      replicas = other(random, [0, 1, 3, 4, 7], replicas);
      yield patch(DEPLOYMENTS, { replicas });
    } else {
      paused = !paused;
      yield patch(DEPLOYMENTS, { paused }, ...limits());
    }
  }
}

/** Recreate, then deletion that orphans the ReplicaSets, and their adoption. */
export function* recreatedDeployment(random: Random): Iterable<Step> {
  const replicas = 1 + random.below(4);
  const spec = { replicas, selector: SELECTOR, strategy: { type: 'Recreate' } };
  for (let image = 'app:1'; ;) {
    yield create(DEPLOYMENTS, { ...spec, template: template(image) }, activeAtMost(replicas));
    image = other(random, [...IMAGES, 'stuck:1'], image);
    yield patch(DEPLOYMENTS, { template: template(image) }, oneImageAtATime);
    yield remove(DEPLOYMENTS, random.pick(['Orphan', 'Orphan', 'Foreground']));
  }
}

/** A quota rejects some Pods, until the ReplicaSet is scaled down. */
export function* limitedReplicaSet(random: Random): Iterable<Step> {
  const pods = 1 + random.below(3);
  yield create(RESOURCE_QUOTAS, { hard: { pods: String(pods) } });
  const spec = { replicas: pods + 2, selector: SELECTOR, template: template('app:1') };
  yield create(REPLICA_SETS, spec, activeAtMost(pods));
  yield patch(REPLICA_SETS, { replicas: pods - 1 });
  yield remove(REPLICA_SETS, 'Orphan');
  yield create(REPLICA_SETS, { ...spec, replicas: pods });
}

/** Scaling, partitions and rollouts, with claims and a headless Service. */
export function* statefulSet(random: Random): Iterable<Step> {
  const podManagementPolicy = random.pick(['OrderedReady', 'OrderedReady', 'Parallel']);
  const inOrder = podManagementPolicy === 'Parallel' ? [] : [createdInOrder, deletedInReverse];
  const retention = (): string => random.pick(['Retain', 'Delete']);
  let replicas = 2 + random.below(2);
  let image = 'app:1';
  let partition = 0;
  const spec = {
    replicas,
    podManagementPolicy,
    serviceName: 'web',
    selector: SELECTOR,
    template: template(image),
    volumeClaimTemplates: claimTemplates(random.pick([[], ['data']])),
    persistentVolumeClaimRetentionPolicy: { whenDeleted: retention(), whenScaled: retention() },
  };
  yield together(
    create(SERVICES, { selector: LABELS, ports: PORTS, clusterIP: 'None' }),
    create(STATEFUL_SETS, spec, ...inOrder),
  );
  for (let choice = 0; ; choice = random.below(6)) {
    const rolling = [deletedInReverse, readyAtLeast(replicas - 1)];
    if (choice < 2) {
      image = other(random, IMAGES, image);
      yield patch(STATEFUL_SETS, { template: template(image) }, ...rolling);
    } else if (choice < 4) {
      replicas = other(random, [0, 1, 2, 4], replicas);
      yield patch(STATEFUL_SETS, { replicas }, ...inOrder);
    } else if (choice < 5) {
      partition = other(random, [0, 1, 2], partition);
      yield patch(STATEFUL_SETS, { updateStrategy: { rollingUpdate: { partition } } }, ...rolling);
    } else {
      yield deleteAll(PODS, 'apps.kubernetes.io/pod-index=0');
    }
  }
}

/** A StatefulSet adopts the Pods of one with other claim templates, and a user deletes some. */
export function* adoptingStatefulSet(random: Random): Iterable<Step> {
  const set = (claims: readonly string[], image: string): Step =>
    create(STATEFUL_SETS, {
      replicas: 2 + random.below(2),
      podManagementPolicy: random.pick(['OrderedReady', 'Parallel']),
      selector: SELECTOR,
      template: template(image),
      volumeClaimTemplates: claimTemplates(claims),
      persistentVolumeClaimRetentionPolicy: { whenDeleted: random.pick(['Retain', 'Delete']) },
    });
  yield set(random.pick([[], ['data']]), 'app:1');
  for (const image of ['app:2', 'app:3']) {
    yield remove(STATEFUL_SETS, 'Orphan');
    yield set(random.pick([['data'], ['data', 'wal'], ['wal']]), image);
    for (const ordinal of random.pick([
      [0, 1],
      [1, 0],
      [2, 0],
    ])) {
      yield deleteAll(PODS, `apps.kubernetes.io/pod-index=${ordinal}`);
    }
  }
}

/** Rollouts with and without surge, and a selector that leaves one Node. */
export function* daemonSet(random: Random): Iterable<Step> {
  const [maxSurge, maxUnavailable] = random.pick([
    [0, 1],
    [0, 2],
    [1, 0],
  ] as const);
  const updateStrategy = { rollingUpdate: { maxSurge, maxUnavailable } };
  const limits = [activeAtMost(NODES + maxSurge), readyAtLeast(NODES - maxUnavailable)];
  let image = 'app:1';
  const spec = { updateStrategy, selector: SELECTOR, template: template(image) };
  yield create(DAEMON_SETS, spec, activeAtMost(NODES));
  for (let round = 1 + random.below(3); round > 0; round--) {
    image = other(random, IMAGES, image);
    yield patch(DAEMON_SETS, { template: template(image) }, ...limits);
  }
  yield deleteAll(PODS);
  const nodeSelector = { 'topology.kubernetes.io/zone': 'zone-b' };
  yield patch(DAEMON_SETS, { template: template('app:zonal', { nodeSelector }) });
  yield patch(DAEMON_SETS, { template: template('stuck:1') });
  yield remove(DAEMON_SETS, 'Background');
}
