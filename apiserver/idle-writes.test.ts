/** Which updates are stored although they change nothing. Each verdict is kube-apiserver's. */
import { listAt, textAt } from './machinery/fields';
import type { JsonObject } from './machinery/object';
import type { TestAnswer, TestApi } from './test-support/test-api';
import { named, verdicts } from './test-support/verdicts';
import { V1, widget, widgets } from './test-support/widgets';

const CLAIMS = '/api/v1/namespaces/default/persistentvolumeclaims';
const JOBS = '/apis/batch/v1/namespaces/default/jobs';
const WIDGETS = '/apis/example.com/v1/namespaces/default/widgets';
const ONCE = { kubernetes: [true, false] };
const NEVER = { kubernetes: [false, false] };

const bodyOf = ({ text }: { text: string }) => JSON.parse(text) as JsonObject;

type Request = () => Promise<TestAnswer>;

const versionAfter = async (request: Request) => (await request()).json.metadata.resourceVersion;

/** Whether each of two equal requests is stored, after the one that prepares them. */
async function storedTwice(prepare: Request, request: Request) {
  const before = await versionAfter(prepare);
  const first = await versionAfter(request);
  const second = await versionAfter(request);
  return [first !== before, second !== first];
}

/** Whether each of two empty patches is stored. */
function idleWrites(api: TestApi, collection: string) {
  const path = `${collection}/a`;
  return storedTwice(
    () => api.get(path),
    () => api.patch(path, 'merge', {}),
  );
}

const claim = named(
  {},
  {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
  },
);

verdicts('a PersistentVolumeClaim that was created', ONCE, async (api) => {
  await api.post(CLAIMS, claim);
  return idleWrites(api, CLAIMS);
});

verdicts('a PersistentVolumeClaim that was applied', ONCE, async (api) => {
  await api.apply(`${CLAIMS}/a`, 'm', claim);
  return idleWrites(api, CLAIMS);
});

verdicts('a PersistentVolumeClaim that has been written since', NEVER, async (api) => {
  await api.post(CLAIMS, claim);
  await api.patch(`${CLAIMS}/a`, 'merge', { metadata: { labels: { a: 'b' } } });
  return idleWrites(api, CLAIMS);
});

for (const [what, labels, expected] of [
  ['no labels', undefined, ONCE],
  ['labels', { a: 'b' }, NEVER],
] as const) {
  verdicts(`a Job whose template has ${what}`, expected, async (api) => {
    const spec = { containers: [{ name: 'c', image: 'i' }], restartPolicy: 'Never' };
    await api.post(JOBS, named({}, { spec: { template: { metadata: { labels }, spec } } }));
    return idleWrites(api, JOBS);
  });
}

const options = { controllers: ['definition-names'] } as const;
const EMPTY = widget('a', {}, { metadata: { name: 'a', labels: {} } });

async function define(api: TestApi) {
  await api.post('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', widgets([V1]));
  await api.until(async () => (await api.get(WIDGETS)).status === 200);
}

for (const [what, applies, expected] of [
  ['that created it with empty labels', [['', EMPTY]], ONCE],
  [
    'that added empty labels',
    [
      ['', widget('a')],
      ['', EMPTY],
    ],
    ONCE,
  ],
  ['without an empty field', [['', widget('a')]], NEVER],
  [
    'with empty labels in a dry run',
    [
      ['', widget('a')],
      ['&dryRun=All', EMPTY],
    ],
    NEVER,
  ],
] as const) {
  verdicts(`a custom resource after an apply ${what}`, { ...expected, options }, async (api) => {
    await define(api);
    for (const [query, object] of applies) {
      await api.apply(`${WIDGETS}/a`, `m${query}`, object);
    }
    return idleWrites(api, WIDGETS);
  });
}

verdicts('repeated deletes after an apply with empty labels', { ...ONCE, options }, async (api) => {
  await define(api);
  const path = `${WIDGETS}/a`;
  await api.post(WIDGETS, widget('a', {}, { metadata: { name: 'a', finalizers: ['a.io/hold'] } }));
  await api.delete(path);
  return storedTwice(
    () => api.apply(path, 'm', EMPTY),
    () => api.delete(path),
  );
});

for (const [kubernetesVersion, kubernetes] of [
  ['1.34', [1, 0, 1]],
  ['1.35', [1, 1, 1]],
] as const) {
  verdicts(
    `the conditions after repeated applies of an empty one, on ${kubernetesVersion}`,
    { kubernetes, options: { kubernetesVersion } },
    async (api) => {
      await api.post(CLAIMS, claim);
      const sent = { ...claim, spec: undefined, status: { conditions: [{}] } };
      const apply = async () =>
        listAt(bodyOf(await api.apply(`${CLAIMS}/a/status`, 'm', sent)), 'status', 'conditions');
      return [await apply(), await apply(), await apply()].map(({ length }) => length);
    },
  );
}

verdicts('a repeated apply keeps an owner, which is atomic', { kubernetes: 1 }, async (api) => {
  const ownerReferences = [{ apiVersion: 'v1', kind: 'Pod', name: 'p', uid: 'u' }];
  const sent = { ...claim, metadata: { name: 'a', ownerReferences } };
  await api.apply(`${CLAIMS}/a`, 'm', sent);
  const again = await api.apply(`${CLAIMS}/a`, 'm', sent);
  return listAt(bodyOf(again), 'metadata', 'ownerReferences').length;
});

verdicts(
  "an empty list in place of null renews the manager's time",
  { kubernetes: true },
  async (api) => {
    const apply = async (finalizers: [] | null) => {
      const sent = { ...claim, metadata: { name: 'a', finalizers } };
      const applied = await api.apply(`${CLAIMS}/a`, 'm', sent);
      return listAt(bodyOf(applied), 'metadata', 'managedFields').map((each) =>
        textAt(each, 'time'),
      );
    };
    const [before] = await apply(null);
    api.clock.advance(2000);
    const [after] = await apply([]);
    return after !== before;
  },
);
