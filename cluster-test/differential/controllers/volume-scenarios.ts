/** Scenarios for volumes. Each has its own Nodes, and leaves no choice among them. */
import {
  PERSISTENT_VOLUME_CLAIMS as CLAIMS,
  PERSISTENT_VOLUMES as VOLUMES,
  PODS,
  STORAGE_CLASSES,
  type Draft,
  type PersistentVolume,
  type StorageClass,
} from '../../../apiserver/controllers';
import type { JsonObject } from '../../../apiserver/machinery/object';
import type { Random } from '../../../base/ports/random';
import { SCENARIO_LABEL } from './recorded-cluster';
import {
  create,
  named,
  NAME,
  onNodes,
  patch,
  remove,
  template,
  together,
  ZONE,
  type Step,
} from './scenario';

const sized = (gibibytes: number) => ({ resources: { requests: { storage: `${gibibytes}Gi` } } });

/** The class has the name of the namespace. */
function createClass(fields: Partial<StorageClass>): Step {
  return {
    title: `create StorageClass ${JSON.stringify(fields)}`,
    run: (client, name) => client.create(STORAGE_CLASSES, { ...fields, metadata: { name } }),
  };
}

function createClaim(name: string, spec: JsonObject): Step {
  return {
    title: `create PersistentVolumeClaim ${name} ${JSON.stringify(spec)}`,
    run: (client, namespace) =>
      client.create(CLAIMS, {
        metadata: { namespace, name },
        spec: { storageClassName: namespace, ...spec },
      }),
  };
}

function createVolume(name: string, { metadata, spec }: Draft<PersistentVolume>): Step {
  return {
    title: `create PersistentVolume ${name} ${JSON.stringify({ metadata, spec })}`,
    run: (client, namespace) =>
      client.create(VOLUMES, {
        metadata: {
          name: `${namespace}-${name}`,
          labels: { ...metadata.labels, [SCENARIO_LABEL]: namespace },
        },
        spec: { ...spec, storageClassName: namespace },
      }),
  };
}

function createUser(name: string, node: string, claims: readonly string[]): Step {
  const volumes = claims.map((each) => ({
    name: each,
    persistentVolumeClaim: { claimName: each },
  }));
  const { spec } = template('app:1', { affinity: onNodes([node]), volumes });
  return named(name, create(PODS, { ...spec }));
}

/** Pods on two Nodes come and go around one provisioned claim, which also grows. */
export function* sharedClaim(random: Random, nodes: readonly string[]): Iterable<Step> {
  const mode = random.pick(['ReadWriteOnce', 'ReadWriteOnce', 'ReadWriteMany', 'ReadWriteOncePod']);
  const values = random.pick([['zone-a'], ['zone-b', 'zone-a']]);
  const storageClass = createClass({
    provisioner: 'volumes.keelson.dev',
    allowVolumeExpansion: true,
    volumeBindingMode: random.pick(['Immediate', 'Immediate', 'WaitForFirstConsumer'] as const),
    allowedTopologies: random.pick([[], [], [{ matchLabelExpressions: [{ key: ZONE, values }] }]]),
  });
  const [first = '', second = ''] = nodes;
  yield together(storageClass, createClaim(NAME, { accessModes: [mode], ...sized(1) }));
  yield createUser('first', first, [NAME]);
  yield createUser('second', second, [NAME]);
  // Of two Pods that wait for an exclusive claim, either could get it.
  const podsMax = mode === 'ReadWriteOncePod' ? 2 : 3;
  let pods = ['first', 'second'];
  for (let round = 2, choice = 0; round < 7; round++, choice = random.below(5)) {
    if (choice === 4) {
      // The API expands only a bound claim.
      yield { ...patch(CLAIMS, sized(round)), mayFail: true };
    } else if (pods.length === podsMax || (choice < 2 && pods.length > 0)) {
      const pod = random.pick(pods);
      pods = pods.filter((each) => each !== pod);
      yield named(pod, remove(PODS, 'Background'));
    } else {
      pods.push(`pod-${round}`);
      yield createUser(`pod-${round}`, random.pick([first, second]), [NAME]);
    }
  }
  yield remove(CLAIMS, 'Background');
  yield together(...pods.map((pod) => named(pod, remove(PODS, 'Background'))));
}

/** Pods with one or two claims take the smallest volumes of their Node, or find too few. */
export function* localVolumes(random: Random, nodes: readonly string[]): Iterable<Step> {
  const accessModes = ['ReadWriteOnce' as const];
  const disks = [1, 2, 3, 4, 5, 6].map((size) => {
    const zone = random.pick(['zone-a', 'zone-b']);
    const matchExpressions = [{ key: ZONE, operator: 'In' as const, values: [zone] }];
    const hasLabel = random.below(5) === 0;
    return createVolume(`disk-${size}`, {
      metadata: { labels: hasLabel ? { [ZONE]: zone } : {} },
      spec: {
        accessModes,
        capacity: { storage: `${size}Gi` },
        hostPath: { path: '/data' },
        persistentVolumeReclaimPolicy: random.pick(['Retain', 'Retain', 'Delete'] as const),
        nodeAffinity: hasLabel
          ? undefined
          : { required: { nodeSelectorTerms: [{ matchExpressions }] } },
      },
    });
  });
  const provisioner = 'kubernetes.io/no-provisioner';
  yield together(createClass({ provisioner, volumeBindingMode: 'WaitForFirstConsumer' }), ...disks);
  for (let round = 0; ; round++) {
    const pod = `db-${round}`;
    const sizes = random.pick([[1], [3], [2, 1], [1, 4], [7]]);
    const claims = sizes.map((size) => `${pod}-${size}`);
    const volumeName = random.below(8) === 0 ? 'missing' : undefined;
    yield together(
      ...sizes.map((size) =>
        createClaim(`${pod}-${size}`, { accessModes, ...sized(size), volumeName }),
      ),
    );
    yield createUser(pod, random.pick(nodes.slice(0, 2)), claims);
    if (random.below(2) === 0) continue;
    yield together(
      ...claims.map((claim) => named(claim, remove(CLAIMS, 'Background'))),
      named(pod, remove(PODS, 'Background')),
    );
  }
}
