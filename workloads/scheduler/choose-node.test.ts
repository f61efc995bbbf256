/** Scheduling decisions as tables. The messages are kube-scheduler's. */
import t from 'tap';
import type { Node, Pod, PodSpec } from '../../apiserver/controllers';
import { chooseNode } from './choose-node';
import type { ClusterView } from './cluster-view';
import { Placements } from './placements';

const HOST = 'kubernetes.io/hostname';
const ZONE = 'topology.kubernetes.io/zone';
const REQUIRED = 'requiredDuringSchedulingIgnoredDuringExecution';
const PREFERRED = 'preferredDuringSchedulingIgnoredDuringExecution';
const labelSelector = { matchLabels: { app: 'web' } };

function node(name: string, zone: string, { labels = {}, spec = {}, pods = '10' } = {}): Node {
  const all = { 'keelson.dev/simulated': 'true', [HOST]: name, [ZONE]: zone, ...labels };
  const allocatable = { cpu: '2', memory: '4Gi', pods };
  return { metadata: { name, labels: all }, spec, status: { allocatable } } as unknown as Node;
}

/** Three Nodes in two zones, by default. */
function cluster(nodes = [node('a', 'east'), node('b', 'east'), node('c', 'west')], lookups = {}) {
  const view: ClusterView = {
    nodes: new Map(nodes.map((each) => [each.metadata.name, each])),
    placements: new Placements(),
    namespaceLabels: (name) => ({ team: name }),
    claim: () => undefined,
    volume: () => undefined,
    volumes: () => [],
    storageClass: () => undefined,
    ...lookups,
  };
  let count = 0;
  /** Schedules Pods one by one. Returns for each its Node, or why there is none. */
  const place = (times: number, spec: Partial<PodSpec> = {}, metadata = {}): string[] =>
    Array.from({ length: times }, () => {
      const name = `pod-${++count}`;
      const pod = {
        metadata: { name, uid: name, namespace: 'default', labels: { app: 'web' }, ...metadata },
        spec: { containers: [{ name: 'app' }], ...spec },
        status: {},
      } as unknown as Pod;
      const decision = chooseNode(pod, view);
      if (decision.kind === 'unschedulable') return decision.message.replace(/^.*?available: /, '');
      view.placements.set(name, pod, decision.node);
      return decision.node;
    });
  return { place, placements: view.placements };
}

const container = (fields: object) => ({ containers: [{ name: 'app', ...fields }] });
const on = (name: string) => ({ nodeSelector: { [HOST]: name } });

void t.test('replicas spread over Nodes and zones, and prefer simulated Nodes', (t) => {
  const { place } = cluster();
  place(3, on('c'));
  t.same(place(4, {}, { ownerReferences: [{ uid: 'set', controller: true }] }), [
    'a',
    'c',
    'b',
    'c',
  ]);
  const own = node('own', 'east', { labels: { 'keelson.dev/simulated': 'false' } });
  t.same(cluster([own, node('a', 'east', { pods: '1' })]).place(2), ['a', 'own']);
  t.same(cluster([]).place(1), ['no nodes available to schedule pods']);
  t.end();
});

void t.test('taints, cordons, selectors and node affinity', (t) => {
  const { place } = cluster([
    node('a', 'east', { spec: { unschedulable: true } }),
    node('b', 'east', { spec: { taints: [{ key: 'gpu', value: 'yes', effect: 'NoSchedule' }] } }),
    node('c', 'west', { spec: { taints: [{ key: 'spot', effect: 'PreferNoSchedule' }] } }),
    node('d', 'west', { labels: { cores: '8' } }),
  ]);
  const terms = (...nodeSelectorTerms: object[]) => ({
    affinity: { nodeAffinity: { [REQUIRED]: { nodeSelectorTerms } } },
  });
  const cores = (operator: string, value: string) =>
    terms({ matchExpressions: [{ key: 'cores', operator, values: [value] }] });
  const gpu = (value: string) => ({ ...on('b'), tolerations: [{ key: 'gpu', value }] });
  const none =
    '1 node(s) had untolerated taint(s), 1 node(s) were unschedulable, ' +
    "2 node(s) didn't match Pod's node affinity/selector.";
  const named = terms({ matchFields: [{ key: 'metadata.name', operator: 'In', values: ['a'] }] });
  const cases: [Partial<PodSpec>, string][] = [
    [{}, 'd'],
    [{}, 'd'],
    [on('c'), 'c'],
    [gpu('yes'), 'b'],
    [gpu('no'), none],
    [cores('Gt', '4'), 'd'],
    [cores('Lt', '4'), none],
    [cores('Gt', 'many'), none],
    [terms({}), none],
    [named, "1 node(s) were unschedulable, 3 node(s) didn't satisfy plugin(s) [NodeAffinity]."],
    [{ ...named, tolerations: [{ operator: 'Exists' }] }, 'a'],
  ];
  for (const [spec, expected] of cases) t.same(place(1, spec), [expected], JSON.stringify(spec));
  const preference = { matchExpressions: [{ key: ZONE, operator: 'In', values: ['west'] }] };
  const affinity = { nodeAffinity: { [PREFERRED]: [{ weight: 1, preference }] } };
  t.same(cluster().place(2, { affinity } as Partial<PodSpec>), ['c', 'c']);
  t.end();
});

void t.test('requests and host ports', (t) => {
  const { place, placements } = cluster([node('a', 'east', { pods: '5' })]);
  const asking = (requests: object) => container({ resources: { requests } });
  t.same(place(3, asking({ cpu: '1' })), ['a', 'a', '1 Insufficient cpu.']);
  t.same(place(1, asking({ memory: '5Gi', 'example.com/gpu': '1' })), [
    '1 Insufficient example.com/gpu, 1 Insufficient memory.',
  ]);
  placements.delete('pod-1');
  t.same(place(1, asking({ cpu: '1000m' })), ['a']);
  const port = (fields: object) => container({ ports: [{ hostPort: 80, ...fields }] });
  const taken = "1 node(s) didn't have free ports for the requested pod ports.";
  t.same(place(2, port({ hostIP: '10.0.0.1' })), ['a', taken]);
  t.same(place(1, port({})), [taken]);
  t.same(place(1, port({ hostIP: '10.0.0.2' })), ['a']);
  t.same(place(1, port({ protocol: 'UDP' })), ['a']);
  t.same(place(1), ['1 Too many pods.']);
  t.end();
});

void t.test('affinity and anti-affinity between Pods', (t) => {
  const term = (kind: string, fields: object) => ({
    affinity: { [kind]: { [REQUIRED]: [{ labelSelector, topologyKey: ZONE, ...fields }] } },
  });
  const apart = cluster();
  t.same(apart.place(3, term('podAntiAffinity', {})), [
    'a',
    'c',
    "3 node(s) didn't match pod anti-affinity rules.",
  ]);
  t.same(apart.place(1), ["3 node(s) didn't satisfy existing pods anti-affinity rules."]);
  t.same(apart.place(1, {}, { namespace: 'other' }), ['b']);
  apart.placements.delete('pod-2');
  t.same(apart.place(1, term('podAntiAffinity', {})), ['c']);

  const together = cluster();
  const client = { namespace: 'other', labels: { app: 'client' } };
  const alone = ["3 node(s) didn't match pod affinity rules."];
  const nearWeb = term('podAffinity', { namespaceSelector: { matchLabels: { team: 'default' } } });
  t.same(together.place(1, nearWeb, client), alone);
  t.same(together.place(3, term('podAffinity', {})), ['a', 'b', 'a'], 'the first Pod is free');
  t.same(together.place(1, nearWeb, client), ['b']);
  t.same(together.place(1, term('podAffinity', {}), client), alone);

  const zoneless = cluster([node('a', 'east'), node('b', '', { labels: { [ZONE]: undefined } })]);
  t.same(zoneless.place(1, on('b')), ['b']);
  t.same(zoneless.place(1, term('podAffinity', {})), ['a'], 'a Pod in no zone starts no group');

  const podAffinityTerm = { labelSelector, topologyKey: ZONE };
  const affinity = { podAntiAffinity: { [PREFERRED]: [{ weight: 1, podAffinityTerm }] } };
  t.same(cluster().place(4, { affinity }), ['a', 'c', 'b', 'c']);
  t.end();
});

void t.test('topology spread', (t) => {
  const spread = (fields = {}): Partial<PodSpec> => ({
    topologySpreadConstraints: [
      {
        maxSkew: 1,
        topologyKey: ZONE,
        whenUnsatisfiable: 'DoNotSchedule',
        labelSelector,
        ...fields,
      },
    ],
  });
  const skewed = "node(s) didn't match pod topology spread constraints";
  t.same(cluster().place(4, spread()), ['a', 'c', 'b', 'c']);
  t.same(cluster().place(3, spread({ minDomains: 3 })), ['a', 'c', `3 ${skewed}.`]);
  t.same(cluster().place(1, spread({ topologyKey: 'rack' })), [
    `3 ${skewed} (missing required label).`,
  ]);
  t.same(cluster().place(2, { ...spread(), ...on('a') }), ['a', 'a']);
  t.match(cluster().place(2, { ...spread({ nodeAffinityPolicy: 'Ignore' }), ...on('a') }), [
    'a',
    skewed,
  ]);
  const tainted = () =>
    cluster([
      node('a', 'east'),
      node('c', 'west', { spec: { taints: [{ key: 'k', effect: 'NoExecute' }] } }),
    ]);
  t.match(tainted().place(2, spread()), ['a', skewed]);
  t.same(tainted().place(2, spread({ nodeTaintsPolicy: 'Honor' })), ['a', 'a']);
  t.same(tainted().place(2, spread({ whenUnsatisfiable: 'ScheduleAnyway' })), ['a', 'a']);
  t.end();
});

void t.test('claims', (t) => {
  const inWest = {
    nodeSelectorTerms: [{ matchExpressions: [{ key: ZONE, operator: 'In', values: ['west'] }] }],
  };
  const storage = { storage: '1Gi' };
  const placeWith = (claim: object, provisioner = 'example.com/disks', isVolumeFree = false) => {
    const volume = {
      metadata: { name: 'disk' },
      spec: { storageClassName: 'late', capacity: storage, nodeAffinity: { required: inWest } },
      status: { phase: 'Available' },
    };
    const { place } = cluster(undefined, {
      claim: () => ({ metadata: { namespace: 'default', name: 'data' }, status: {}, ...claim }),
      volume: () => volume,
      volumes: () => (isVolumeFree ? [volume] : []),
      storageClass: () => ({ provisioner, volumeBindingMode: 'WaitForFirstConsumer' }),
    });
    return place(2, { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }] });
  };
  const status = { phase: 'Bound' };
  t.same(placeWith({ spec: {}, status }), ['c', 'c']);
  t.match(placeWith({ spec: { accessModes: ['ReadWriteOncePod'] }, status }), [
    'c',
    /already in-use/,
  ]);
  const spec = { storageClassName: 'late', resources: { requests: storage } };
  t.same(placeWith({ spec }), ['a', 'b']);
  t.same(placeWith({ spec }, 'kubernetes.io/no-provisioner', true), ['c', 'c']);
  t.match(placeWith({ spec }, 'kubernetes.io/no-provisioner'), [/^3 .* find available persistent/]);
  t.end();
});

void t.test("a claim's selected Node, reserved volume, named volume and zone labels", (t) => {
  const placeWith = (metadata: object, spec: object, disk: object = {}, status = {}) => {
    const volume = { metadata: { name: 'disk' }, spec: {}, status: {}, ...disk };
    const { place } = cluster(undefined, {
      claim: () => ({ metadata: { name: 'data', ...metadata }, spec, status }),
      volume: () => volume,
      volumes: () => [volume],
      storageClass: () => ({ provisioner: 'a.io/b', volumeBindingMode: 'WaitForFirstConsumer' }),
    });
    return place(1, { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }] });
  };
  t.same(placeWith({ annotations: { 'volume.kubernetes.io/selected-node': 'b' } }, {}), ['b']);
  const matchExpressions = [{ key: HOST, operator: 'In', values: ['c'] }];
  const nodeAffinity = { required: { nodeSelectorTerms: [{ matchExpressions }] } };
  t.same(placeWith({}, {}, { spec: { nodeAffinity, claimRef: { name: 'data' } } }), ['c']);
  t.same(placeWith({}, { volumeName: 'gone' }), [
    'pod has unbound immediate PersistentVolumeClaims.',
  ]);
  const inZones = (zones: string) =>
    placeWith({}, {}, { metadata: { labels: { [ZONE]: zones } } }, { phase: 'Bound' });
  t.same(inZones('north__west'), ['c']);
  t.same(inZones('north'), ['3 node(s) had no available volume zone.']);
  t.end();
});

void t.test('placing a Pod does not look at the Pods before it', (t) => {
  let reads = 0;
  const labels = {
    get app() {
      reads++;
      return 'web';
    },
  };
  const nodes = Array.from({ length: 10 }, (_, i) => node(`n${i}`, `z${i % 2}`, { pods: '100' }));
  const podAffinityTerm = { labelSelector, topologyKey: HOST };
  const affinity = { podAntiAffinity: { [PREFERRED]: [{ weight: 1, podAffinityTerm }] } };
  const placed = cluster(nodes).place(1000, { affinity }, { labels });
  t.equal(placed.filter((name) => name === 'n9').length, 100);
  t.ok(reads < 5 * 1000, `${reads} reads of labels`);
  t.end();
});
