/** Verdicts on CRDs and their objects that depend on earlier writes. Each is kube-apiserver's. */
import t from 'tap';
import { objectAt, objectsAt, textAt, textsAt } from './machinery/fields';
import type { Json } from './machinery/object';
import { startTestApi, type TestApi } from './test-support/test-api';
import { verdicts } from './test-support/verdicts';
import { SCHEMA, V1, widget, widgets } from './test-support/widgets';

const DEFINITIONS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const DEFINITION = `${DEFINITIONS}/widgets.example.com`;
const WIDGETS = '/apis/example.com/v1/namespaces/default/widgets';
const WIDGET = `${WIDGETS}/a`;
const CLEANUP = 'customresourcecleanup.apiextensions.k8s.io';
const HOLD = { finalizers: ['example.com/hold'] };
const options = { controllers: ['definition-names', 'definition-removal'] } as const;

const template = {
  type: 'object',
  'x-kubernetes-embedded-resource': true,
  'x-kubernetes-preserve-unknown-fields': true,
};
const version = {
  ...V1,
  schema: { openAPIV3Schema: { ...SCHEMA, properties: { ...SCHEMA.properties, template } } },
  subresources: {
    status: {},
    scale: { specReplicasPath: '.spec.replicas', statusReplicasPath: '.status.replicas' },
  },
};

async function define(api: TestApi, versions = [version]) {
  await api.post(DEFINITIONS, widgets(versions));
  await api.until(async () => (await api.get(WIDGETS)).status === 200);
}

const withMetadata = (metadata: object) =>
  widget('a', {}, { metadata: { name: 'a', ...metadata } });
const embedding = (metadata: object | null) =>
  widget('a', {}, { template: { apiVersion: 'v1', kind: 'Pod', metadata } });

for (const [what, object, kubernetes] of [
  ['nothing empty', embedding({ name: 'p' }), [false, 1]],
  ['empty labels', withMetadata({ labels: {} }), [true, 1]],
  ['null finalizers', withMetadata({ finalizers: null }), [true, 1]],
  ['a null creationTimestamp', withMetadata({ creationTimestamp: null }), [false, 1]],
  ['null embedded metadata', embedding(null), [true, 2]],
  ['an embedded null creationTimestamp', embedding({ creationTimestamp: null }), [true, 2]],
] as const) {
  verdicts(
    `whether a second apply with ${what} is stored, and its generation`,
    { kubernetes, options },
    async (api) => {
      await define(api);
      const first = (await api.apply(WIDGET, 'm', object)).json.metadata;
      const { resourceVersion, generation } = (await api.apply(WIDGET, 'm', object)).json.metadata;
      return [resourceVersion !== first.resourceVersion, generation];
    },
  );
}

verdicts(
  'an apply that changes the Scale, and a patch that leaves the replicas unset',
  { kubernetes: [400, 500], options },
  async (api) => {
    await define(api);
    await api.post(WIDGETS, widget('a'));
    const patched = await api.patch(`${WIDGET}/scale`, 'merge', {});
    const scale = { apiVersion: 'autoscaling/v1', kind: 'Scale', metadata: { name: 'a' } };
    const applied = await api.apply(`${WIDGET}/scale`, 'm', { ...scale, spec: { replicas: 2 } });
    return [patched.status, applied.status];
  },
);

verdicts(
  'whether empty managedFields reset the managers',
  { kubernetes: false, options },
  async (api) => {
    await define(api);
    await api.post(WIDGETS, widget('a'));
    const { json } = await api.patch(WIDGET, 'merge', { metadata: { managedFields: [] } });
    return json.metadata.managedFields === undefined;
  },
);

verdicts(
  "whether a CRD's first DELETE takes a policy",
  { kubernetes: [CLEANUP], keelson: [CLEANUP, 'orphan'] },
  async (api) => {
    await api.post(DEFINITIONS, widgets());
    return (await api.delete(DEFINITION, { propagationPolicy: 'Orphan' })).json.metadata.finalizers;
  },
);

verdicts(
  'the metadata of a terminating CRD after a PUT to its /status that has none',
  {
    kubernetes: [undefined, undefined, undefined],
    keelson: [{ a: 'b' }, { c: 'd' }, [CLEANUP]],
  },
  async (api) => {
    const name = 'widgets.example.com';
    const metadata = { name, labels: { a: 'b' }, annotations: { c: 'd' } };
    await api.post(DEFINITIONS, { ...widgets(), metadata });
    const { json } = await api.delete(DEFINITION);
    const bare = { ...json, metadata: { name, resourceVersion: json.metadata.resourceVersion } };
    const { text } = await api.put(`${DEFINITION}/status`, bare);
    const { labels, annotations, finalizers } = objectAt(JSON.parse(text) as Json, 'metadata');
    return [labels, annotations, finalizers];
  },
);

verdicts(
  "whether a manager can remove its finalizer after a CRD's /status has left it out, in 1.36",
  { kubernetes: undefined, options: { kubernetesVersion: '1.36' } },
  async (api) => {
    const name = 'widgets.example.com';
    await api.apply(DEFINITION, 'm', { ...widgets(), metadata: { name, ...HOLD } });
    await api.patch(`${DEFINITION}/status`, 'merge', { metadata: { finalizers: null } });
    return (await api.apply(DEFINITION, 'm', widgets())).json.metadata.finalizers;
  },
);

verdicts(
  "a CRD's /status without versions keeps the storage version among the stored ones",
  { kubernetes: { storedVersions: ['v1'] } },
  async (api) => {
    const { json } = await api.post(DEFINITIONS, widgets());
    const { text } = await api.put(`${DEFINITION}/status`, { ...json, spec: {}, status: {} });
    return { storedVersions: textsAt(JSON.parse(text) as Json, 'status', 'storedVersions') };
  },
);

verdicts(
  'the objects of a CRD that is created again after a deletecollection',
  { kubernetes: 1, keelson: 0, options },
  async (api) => {
    await define(api);
    await api.post(WIDGETS, widget('a'));
    await api.delete(DEFINITIONS);
    await api.until(async () => (await api.get(WIDGETS)).status === 404);
    await define(api);
    return (await api.get(WIDGETS)).json.items.length;
  },
);

verdicts(
  'the kinds that the failed preconditions of a DELETE and a deletecollection name',
  { kubernetes: ['customresourcedefinitions', 'CustomResourceDefinition'] },
  async (api) => {
    await api.post(DEFINITIONS, widgets());
    const kindIn = async (path: string) => {
      const { text } = await api.delete(path, { preconditions: { resourceVersion: '1' } });
      return textAt(JSON.parse(text) as Json, 'details', 'kind');
    };
    return [await kindIn(DEFINITION), await kindIn(DEFINITIONS)];
  },
);

verdicts(
  'a patch of the Scale with the uid of an earlier object',
  { kubernetes: 200, keelson: 409, options },
  async (api) => {
    await define(api);
    await api.post(WIDGETS, widget('a'));
    const patch = { metadata: { uid: 'old' }, spec: { replicas: 2 } };
    return (await api.patch(`${WIDGET}/scale`, 'merge', patch)).status;
  },
);

verdicts(
  'a terminating CRD reports how far the deletion of its objects is',
  { kubernetes: ['InstanceDeletionInProgress', 'InstanceDeletionCompleted'], options },
  async (api) => {
    await define(api);
    await api.post(WIDGETS, withMetadata(HOLD));
    await api.patch(DEFINITION, 'merge', { metadata: HOLD });
    await api.delete(DEFINITION);
    const reason = async () =>
      objectsAt(JSON.parse((await api.get(DEFINITION)).text) as Json, 'status', 'conditions').find(
        ({ type }) => type === 'Terminating',
      )?.['reason'];
    await api.until(async () => (await reason()) !== 'InstanceDeletionPending');
    const held = await reason();
    await api.patch(WIDGET, 'merge', { metadata: { finalizers: null } });
    await api.until(async () => (await reason()) !== held);
    const late = await api.post(WIDGETS, widget('late'));
    if (late.status < 400) throw new Error('the new object would outlive its CRD');
    return [held, await reason()];
  },
);

verdicts(
  'an apply of a null status, and of malformed embedded metadata',
  { kubernetes: [200, 422], options },
  async (api) => {
    await define(api);
    await api.post(WIDGETS, widget('a'));
    return [
      (await api.apply(`${WIDGET}/status`, 'm', widget('a', {}, { status: null }))).status,
      (await api.apply(WIDGET, 'm', embedding({ creationTimestamp: '' }))).status,
    ];
  },
);

verdicts(
  'an apply keeps a finalizer without a manager, in a list that another version manages',
  { kubernetes: ['example.com/hold', 'orphan'], options },
  async (api) => {
    await define(api, [version, { ...version, name: 'v2', storage: false }]);
    const inV2 = (metadata: object) =>
      api.apply(WIDGET.replace('v1', 'v2'), 'm', {
        ...withMetadata(metadata),
        apiVersion: 'example.com/v2',
      });
    await api.post(WIDGETS, withMetadata(HOLD));
    await inV2(HOLD);
    await api.delete(WIDGET, { propagationPolicy: 'Orphan' });
    return (await inV2({})).json.metadata.finalizers;
  },
);

verdicts('a CRD gives up its short names', { kubernetes: false, options }, async (api) => {
  await define(api);
  await api.patch(DEFINITION, 'merge', { spec: { names: { shortNames: null } } });
  const hasName = async () => (await api.get(DEFINITION)).text.includes('"wd"');
  await api.until(async () => !(await hasName()));
  return hasName();
});

verdicts(
  'whether a second DELETE of a CRD records a grace period',
  { kubernetes: true },
  async (api) => {
    await api.post(DEFINITIONS, widgets());
    await api.delete(DEFINITION);
    return (await api.delete(DEFINITION)).text.includes('"deletionGracePeriodSeconds":0');
  },
);

for (const [kubernetesVersion, kubernetes] of [
  ['1.34', 422],
  ['1.36', 200],
] as const) {
  verdicts(
    `an apply that empties a map which its manager still owns, in ${kubernetesVersion}`,
    { kubernetes, options: { ...options, kubernetesVersion } },
    async (api) => {
      await define(api);
      await api.apply(WIDGET, 'm', widget('a', { open: { a: 'b' } }));
      return (await api.apply(WIDGET, 'm', widget('a', { open: {} }))).status;
    },
  );
}

verdicts(
  'an apply that leaves a map nothing but an emptied list removes the map, in 1.36',
  { kubernetes: [200, undefined], options: { ...options, kubernetesVersion: '1.36' } },
  async (api) => {
    const tags = { type: 'array', items: { type: 'string' }, 'x-kubernetes-list-type': 'set' };
    const spec = { type: 'object', properties: { tags } };
    const openAPIV3Schema = { type: 'object', properties: { spec } };
    await api.post(DEFINITIONS, widgets([{ ...V1, schema: { openAPIV3Schema } }]));
    await api.until(async () => (await api.get(WIDGETS)).status === 200);
    await api.apply(WIDGET, 'm', widget('a', { tags: ['a'] }));
    const { status, json } = await api.apply(WIDGET, 'm', widget('a', { tags: null }));
    return [status, json.spec];
  },
);

verdicts(
  'a Scale without managers fails an apply before the configuration is checked',
  { kubernetes: 500, options },
  async (api) => {
    await define(api);
    await api.post(WIDGETS, widget('a'));
    const metadata = { name: 'a', managedFields: [] };
    const scale = { apiVersion: 'autoscaling/v1', kind: 'Scale', metadata };
    return (await api.apply(`${WIDGET}/scale`, 'm', scale)).status;
  },
);

verdicts(
  'a deleted CRD that an apply has created with a grace period',
  { kubernetes: 200, keelson: 404, options },
  async (api) => {
    const metadata = { name: 'widgets.example.com', deletionGracePeriodSeconds: 5 };
    await api.apply(DEFINITION, 'm', { ...widgets(), metadata });
    await api.until(async () => (await api.get(WIDGETS)).status === 200);
    await api.delete(DEFINITION);
    await api.untilGone(DEFINITION);
    return (await api.get(DEFINITION)).status;
  },
);

verdicts(
  'whether an apply with empty labels is stored twice in a second, outside the storage version',
  { kubernetes: false, options },
  async (api) => {
    await define(api, [version, { ...version, name: 'v2', storage: false }]);
    const object = { ...withMetadata({ labels: {} }), apiVersion: 'example.com/v2' };
    const apply = async () =>
      (await api.apply(WIDGET.replace('/v1/', '/v2/'), 'm', object)).json.metadata.resourceVersion;
    return (await apply()) !== (await apply());
  },
);

verdicts(
  'malformed embedded metadata in an apply is reported after a conflict, and with other errors',
  { kubernetes: [409, ['metadata.labels', 'template.metadata']], options },
  async (api) => {
    await define(api);
    await api.apply(WIDGET, 'first', withMetadata({ labels: { a: 'b' } }));
    const sent = (labels: object) => ({
      ...embedding({ creationTimestamp: '' }),
      metadata: { name: 'a', labels },
    });
    const { text } = await api.apply(WIDGET, 'm', sent({ c: '-' }));
    const causes = objectsAt(JSON.parse(text) as Json, 'details', 'causes');
    return [
      (await api.apply(WIDGET, 'm', sent({ a: 'other' }))).status,
      causes.map(({ field }) => field),
    ];
  },
);

// A listed difference: Kubernetes does not validate the resources that a status embeds.
t.test('an apply of malformed metadata that the status embeds is rejected', async (t) => {
  const api = await startTestApi(t, options);
  const { status: plain } = SCHEMA.properties;
  const status = { ...plain, properties: { ...plain.properties, template } };
  const openAPIV3Schema = { ...SCHEMA, properties: { ...SCHEMA.properties, template, status } };
  await define(api, [{ ...version, schema: { openAPIV3Schema } }]);
  await api.post(WIDGETS, widget('a'));
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { creationTimestamp: '' } };
  const sent = widget('a', {}, { status: { template: pod } });
  t.equal((await api.apply(`${WIDGET}/status`, 'm', sent)).status, 422);
});
