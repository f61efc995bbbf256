/** Verdicts on built-in kinds that depend on earlier writes. Each is kube-apiserver's. */
import { validObjects } from './registry/resources/validation/test-support/valid-objects';
import { named, verdicts } from './test-support/verdicts';

const NS = '/api/v1/namespaces/default';
const MAPS = `${NS}/configmaps`;
const PODS = `${NS}/pods`;
const POLICY = '/apis/networking.k8s.io/v1/namespaces/default/networkpolicies/a';
const DEPLOYMENT = '/apis/apps/v1/namespaces/default/deployments/a';
const HOLD = { finalizers: ['example.com/hold'] };

const map = (metadata = {}, rest = {}) =>
  named(metadata, { apiVersion: 'v1', kind: 'ConfigMap', ...rest });
const podSpec = { containers: [{ name: 'c', image: 'i' }] };
const deployment = named(
  {},
  {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    spec: {
      replicas: 2,
      selector: { matchLabels: { a: 'b' } },
      template: { metadata: { labels: { a: 'b' } }, spec: podSpec },
    },
  },
);

const storageError = (resource: string, key: string, why: string) =>
  `Operation cannot be fulfilled on ${resource} "a": StorageError: invalid object, Code: 4, ` +
  `Key: /registry/${key}, ResourceVersion: 0, AdditionalErrorMsg: Precondition failed: ${why}`;

verdicts(
  'an update with the uid of an earlier object',
  {
    kubernetes: storageError(
      'configmaps',
      'configmaps/default/a',
      'UID in precondition: old, UID in object meta: new',
    ),
  },
  async (api) => {
    const { uid } = (await api.post(MAPS, map())).json.metadata;
    return (await api.put(`${MAPS}/a`, map({ uid: 'old' }))).json.message.replace(uid, 'new');
  },
);

verdicts(
  'a create says if the name belongs to an object that is being deleted',
  {
    kubernetes: [
      'configmaps "a" already exists',
      'object is being deleted: configmaps "a" already exists',
      'object is being deleted: configmaps "a" already exists, the server was not able to generate a unique name for the object',
    ],
  },
  async (api) => {
    await api.post(MAPS, map(HOLD));
    const taken = await api.post(MAPS, map());
    await api.delete(`${MAPS}/a`);
    const later = [await api.post(MAPS, map()), await api.post(MAPS, map({ generateName: 'g' }))];
    return [taken, ...later].map(({ json }) => json.message);
  },
);

verdicts(
  "a namespace's failed precondition has words of its own",
  { kubernetes: true },
  async (api) => {
    await api.post('/api/v1/namespaces', named());
    const { json } = await api.delete('/api/v1/namespaces/a', { preconditions: { uid: 'old' } });
    return /namespaces "a": Precondition failed: UID in precondition: old, /.test(json.message);
  },
);

verdicts(
  'a binding with an old resourceVersion, and one without a target',
  { kubernetes: [true, 500] },
  async (api) => {
    await api.post(PODS, named({}, { spec: podSpec }));
    const old = named({ resourceVersion: '1' }, { target: { name: 'n' } });
    const { json } = await api.post(`${PODS}/a/binding`, old);
    const expected = storageError('pods', 'pods/default/a', 'ResourceVersion in precondition: 1,');
    return [
      json.message.startsWith(expected),
      (await api.post(`${PODS}/a/binding`, named())).status,
    ];
  },
);

verdicts(
  'a DELETE with a resourceVersion that drops the last finalizer',
  { kubernetes: 409 },
  async (api) => {
    await api.post(MAPS, map());
    const { json } = await api.delete(`${MAPS}/a`, { propagationPolicy: 'Orphan' });
    const preconditions = { resourceVersion: json.metadata.resourceVersion };
    return (await api.delete(`${MAPS}/a`, { propagationPolicy: 'Background', preconditions }))
      .status;
  },
);

verdicts(
  'whether an object that an apply or a PUT creates with a deletionTimestamp survives a patch',
  { kubernetes: [404, 404], keelson: [200, 200] },
  async (api) => {
    const marked = { deletionTimestamp: '2015-01-01T00:00:00Z' };
    const lease = '/apis/coordination.k8s.io/v1/namespaces/default/leases/a';
    await api.apply(`${MAPS}/a`, 'm', map(marked));
    await api.put(lease, named(marked));
    const afterPatch = async (url: string) => {
      await api.patch(url, 'merge', { metadata: { labels: { a: 'b' } } });
      return (await api.get(url)).status;
    };
    return [await afterPatch(`${MAPS}/a`), await afterPatch(lease)];
  },
);

verdicts(
  'a DELETE with an empty orphanDependents',
  { kubernetes: 200, keelson: 400 },
  async (api) => {
    await api.post(MAPS, map());
    return (await api.delete(`${MAPS}/a?orphanDependents=`)).status;
  },
);

verdicts(
  'a subresource that ignores metadata still rejects another uid',
  { kubernetes: 422 },
  async (api) => {
    await api.post(PODS, named({}, { spec: podSpec }));
    return (await api.patch(`${PODS}/a/resize`, 'merge', { metadata: { uid: 'old' } })).status;
  },
);

verdicts(
  'an empty list in a NetworkPolicy begins a generation at each apply',
  { kubernetes: 2 },
  async (api) => {
    const spec = { podSelector: {}, ingress: [] };
    const policy = named({}, { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', spec });
    await api.apply(POLICY, 'm', policy);
    return (await api.apply(POLICY, 'm', policy)).json.metadata.generation;
  },
);

verdicts('an empty map in an immutable ConfigMap is a change', { kubernetes: 422 }, async (api) => {
  const frozen = map({}, { immutable: true, binaryData: {} });
  await api.apply(`${MAPS}/a`, 'm', frozen);
  return (await api.apply(`${MAPS}/a`, 'm', frozen)).status;
});

verdicts(
  'an empty list within an atomic one takes that from its manager',
  { kubernetes: ['second'] },
  async (api) => {
    const roles = '/apis/rbac.authorization.k8s.io/v1/namespaces/default/roles';
    const rule = { apiGroups: [''], resources: ['pods'], verbs: ['get'] };
    await api.post(`${roles}?fieldManager=first`, named({}, { rules: [rule] }));
    const spelled = named({}, { rules: [{ ...rule, resourceNames: [] }] });
    const { json } = await api.put(`${roles}/a?fieldManager=second`, spelled);
    return json.metadata.managedFields?.map((entry) => entry['manager']);
  },
);

verdicts(
  'an idle apply is stored if its new time reorders the managers',
  { kubernetes: true },
  async (api) => {
    await api.apply(`${MAPS}/a`, 'first', map({ labels: {} }, { data: { a: '' } }));
    api.clock.advance(1000);
    const before = await api.apply(`${MAPS}/a`, 'second', map({}, { data: { b: '' } }));
    api.clock.advance(1000);
    const after = await api.apply(`${MAPS}/a`, 'first', map({ labels: {} }, { data: { a: '' } }));
    return after.json.metadata.resourceVersion !== before.json.metadata.resourceVersion;
  },
);

verdicts('a null annotation of an autoscaler in v1 is empty', { kubernetes: 201 }, async (api) => {
  const annotations = { 'autoscaling.alpha.kubernetes.io/metrics': null };
  const spec = { maxReplicas: 2, scaleTargetRef: { apiVersion: 'apps/v1', kind: 'A', name: 'a' } };
  const kind = { apiVersion: 'autoscaling/v1', kind: 'HorizontalPodAutoscaler' };
  const url = '/apis/autoscaling/v1/namespaces/default/horizontalpodautoscalers/a';
  return (await api.apply(url, 'm', named({ annotations }, { ...kind, spec }))).status;
});

verdicts(
  'the managers after a write to /status with a malformed list in the spec',
  { kubernetes: undefined, keelson: ['m'] },
  async (api) => {
    await api.apply(DEPLOYMENT, 'm', deployment);
    const spec = {
      template: { spec: { containers: [{ ...podSpec.containers[0], ports: [{}] }] } },
    };
    const { json } = await api.patch(`${DEPLOYMENT}/status`, 'merge', { spec });
    return json.metadata.managedFields?.map(({ manager }) => manager);
  },
);

verdicts(
  'whether a part keeps a generateName that is not sent, and leaves the manager of an image',
  { kubernetes: [false, 409], keelson: [false, 200] },
  async (api) => {
    const pod = (image: string, metadata = {}) =>
      named(metadata, {
        apiVersion: 'v1',
        kind: 'Pod',
        spec: { containers: [{ name: 'c', image }] },
      });
    await api.apply(`${PODS}/a`, 'm', pod('first', { generateName: 'g' }));
    const { json } = await api.put(`${PODS}/a/ephemeralcontainers`, pod('ignored'));
    return [
      'generateName' in json.metadata,
      (await api.apply(`${PODS}/a`, 'm', pod('next'))).status,
    ];
  },
);

verdicts(
  'the error of a strategic patch quotes the patch, and nothing of the stored object',
  { kubernetes: 'map[metadata:map[labels:map[a:2]]]' },
  async (api) => {
    await api.post(`${NS}/secrets`, named({}, { stringData: { key: 'stored' } }));
    const { json } = await api.patch(`${NS}/secrets/a`, 'strategic', {
      metadata: { labels: { a: 2 } },
    });
    return /Invalid value: "(.*?)": /.exec(json.message)?.[1];
  },
);

verdicts(
  'a shorter grace period that has passed, and an eviction that drops the last finalizer',
  { kubernetes: [1, 201] },
  async (api) => {
    await api.post(PODS, named({}, { spec: { ...podSpec, nodeName: 'n' } }));
    await api.delete(`${PODS}/a`, { propagationPolicy: 'Orphan' });
    api.clock.advance(10_000);
    const { text } = await api.delete(`${PODS}/a`, { gracePeriodSeconds: 5 });
    await api.delete(`${PODS}/a`, { gracePeriodSeconds: 0 });
    const eviction = named({}, { deleteOptions: { propagationPolicy: 'Background' } });
    const { status } = await api.post(`${PODS}/a/eviction`, eviction);
    return [Number(/"deletionGracePeriodSeconds":(\d+)/.exec(text)?.[1]), status];
  },
);

verdicts("a Pod's status ignores a deletionTimestamp", { kubernetes: 200 }, async (api) => {
  await api.post(PODS, named({}, { spec: podSpec }));
  const metadata = { deletionTimestamp: '2015-01-01T00:00:00Z' };
  return (await api.patch(`${PODS}/a/status`, 'merge', { metadata })).status;
});

verdicts("a Job's status without labels leaves their default", { kubernetes: 'b' }, async (api) => {
  const jobs = '/apis/batch/v1/namespaces/default/jobs';
  const template = {
    metadata: { labels: { a: 'b' } },
    spec: { ...podSpec, restartPolicy: 'Never' },
  };
  await api.post(jobs, named({}, { spec: { template } }));
  return (await api.put(`${jobs}/a/status`, named())).json.metadata.labels?.['a'];
});

for (const [kubernetesVersion, kubernetes] of [
  ['1.32', 409],
  ['1.34', 404],
] as const) {
  verdicts(
    `an update with the uid of a deleted object in ${kubernetesVersion}`,
    { kubernetes, options: { kubernetesVersion } },
    async (api) => (await api.put(`${MAPS}/a`, map({ uid: 'old' }))).status,
  );
}

verdicts(
  'an empty list of endpoints is no new generation in 1.32',
  { kubernetes: 1, options: { kubernetesVersion: '1.32' } },
  async (api) => {
    const slices = '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices';
    const slice = named({}, { addressType: 'IPv4', endpoints: [] });
    await api.post(slices, slice);
    return (await api.put(`${slices}/a`, slice)).json.metadata.generation;
  },
);

verdicts(
  'duplicate owners are reported beside a stale uid',
  { kubernetes: [409, true] },
  async (api) => {
    await api.post(MAPS, map());
    const owner = { apiVersion: 'v1', kind: 'Pod', name: 'p', uid: 'u' };
    const stale = map({ uid: 'old', ownerReferences: [owner, owner] });
    const { status, headers } = await api.put(`${MAPS}/a`, stale);
    return [status, String(headers['warning']).includes('duplicate entries')];
  },
);

verdicts(
  'a status that removes a ReplicationController shows no default labels',
  { kubernetes: [200, undefined] },
  async (api) => {
    const template = { metadata: { labels: { a: 'b' } }, spec: podSpec };
    await api.post(`${NS}/replicationcontrollers`, named(HOLD, { spec: { template } }));
    await api.delete(`${NS}/replicationcontrollers/a`, { propagationPolicy: 'Background' });
    const { status, json } = await api.put(`${NS}/replicationcontrollers/a/status`, named());
    return [status, json.metadata.labels];
  },
);

verdicts(
  'releasing a field of an empty map is no conflict with the manager of the map',
  { kubernetes: 200 },
  async (api) => {
    const path = '/apis/coordination.k8s.io/v1/namespaces/default/leases/a';
    const lease = (rest = {}) =>
      named({}, { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', ...rest });
    await api.apply(path, 'a', lease({ spec: { holderIdentity: null } }));
    await api.apply(path, 'b', lease({ spec: {} }));
    return (await api.apply(path, 'a', lease())).status;
  },
);

for (const [kubernetesVersion, kubernetes] of [
  ['1.34', 422],
  ['1.36', 200],
] as const) {
  verdicts(
    `a second apply of a StorageClass with empty parameters in ${kubernetesVersion}`,
    { kubernetes, options: { kubernetesVersion } },
    async (api) => {
      const path = '/apis/storage.k8s.io/v1/storageclasses/a';
      const kind = { apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass' };
      const storageClass = named({}, { ...kind, provisioner: 'p', parameters: {} });
      await api.apply(path, 'm', storageClass);
      return (await api.apply(path, 'm', storageClass)).status;
    },
  );
}

verdicts(
  "a status that only gains or loses conditions leaves a certificate request's managers",
  { kubernetes: [['a'], ['a']] },
  async (api) => {
    const requests = '/apis/certificates.k8s.io/v1/certificatesigningrequests';
    const [request] = validObjects['certificatesigningrequests']!;
    await api.post(`${requests}?fieldManager=a`, named({ labels: { a: 'b' } }, request));
    const managersAfter = async (conditions: object[] | null) => {
      const path = `${requests}/a/status?fieldManager=b`;
      const { json } = await api.patch(path, 'merge', { status: { conditions } });
      return json.metadata.managedFields?.map(({ manager }) => manager);
    };
    return [await managersAfter([{ type: 'Custom', status: 'True' }]), await managersAfter(null)];
  },
);

verdicts(
  'an apply that empties a map with a required field, in 1.36',
  { kubernetes: 422, options: { kubernetesVersion: '1.36' } },
  async (api) => {
    const apply = (seccompProfile: object) => {
      const spec = { ...podSpec, securityContext: { seccompProfile } };
      const template = named({}, { apiVersion: 'v1', kind: 'PodTemplate', template: { spec } });
      return api.apply(`${NS}/podtemplates/a`, 'm', template);
    };
    await apply({ type: 'RuntimeDefault' });
    return (await apply({})).status;
  },
);

verdicts(
  'a resize with other containers prints the class that it was sent with',
  { kubernetes: true },
  async (api) => {
    const initContainers = [{ name: 'init', image: 'i' }];
    await api.post(PODS, named({}, { spec: { ...podSpec, initContainers } }));
    const containers = [{ name: 'c', image: 'i', resources: { requests: { cpu: '1' } } }];
    const { json } = await api.put(`${PODS}/a/resize`, named({}, { spec: { containers } }));
    return json.message.includes('spec: Invalid value: "": Pod QOS Class may not change');
  },
);
