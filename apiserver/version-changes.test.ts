/** What Kubernetes 1.38 changed outside the rules of a kind, beside the version before it. */
import t from 'tap';
import { versionWithSpec, widgetDefinition } from './crd/schema/test-support/definitions';
import { make, pod } from './test-support/admission';
import { allPlugins } from './test-support/guarded-api';
import { startTestApi, type TestApi } from './test-support/test-api';

const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const LABEL = { metadata: { labels: { a: 'b' } } };

/** Returns the path of a new namespace. */
async function namespaceIn(api: TestApi, name: string): Promise<string> {
  await make(api, '/api/v1/namespaces', { metadata: { name } });
  const path = `/api/v1/namespaces/${name}`;
  await make(api, `${path}/serviceaccounts`, { metadata: { name: 'default' } });
  return path;
}

/** For each write, whether its Status has the store's revision; undefined if it has none. */
async function revisionsShown(api: TestApi): Promise<unknown[]> {
  const at = await namespaceIn(api, 'revisions');
  await make(api, `${at}/configmaps`, { metadata: { name: 'a' } });
  await make(api, `${at}/pods`, pod('a'));
  const metadata = { name: 'a' };
  const writes = [
    () => api.delete(`${at}/configmaps/a`),
    () => api.post(`${at}/pods/a/binding`, { metadata, target: { name: 'n' } }),
    () => api.post(`${at}/pods/a/eviction`, { metadata }),
  ];
  const found: unknown[] = [];
  for (const write of writes) {
    const { json, text } = await write();
    if (!text.includes('"Success"')) throw new Error(text);
    const shown = json.metadata.resourceVersion as string | undefined;
    found.push(shown && shown === String(await api.kv.currentRevision()));
  }
  return found;
}

/** The codes of writes to a claim and a Pod that are older than a LimitRange. */
async function writesBeyondLimits(api: TestApi): Promise<number[]> {
  const at = await namespaceIn(api, 'limits');
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '2Gi' } } };
  await make(api, `${at}/persistentvolumeclaims`, { metadata: { name: 'a' }, spec });
  const sized = (limits: object) => ({ resources: { limits, requests: limits } });
  await make(api, `${at}/pods`, pod('a', sized({ cpu: '2', memory: '1Gi' })));
  const limits = [
    { type: 'PersistentVolumeClaim', max: { storage: '1Gi' } },
    { type: 'Container', max: { cpu: '1' } },
  ];
  await make(api, `${at}/limitranges`, { metadata: { name: 'a' }, spec: { limits } });
  const resize = (amounts: object) =>
    api.patch(`${at}/pods/a/resize`, 'strategic', {
      spec: { containers: [{ name: 'c', ...sized(amounts) }] },
    });
  const responses = [
    await api.patch(`${at}/persistentvolumeclaims/a`, 'merge', LABEL),
    await resize({ memory: '2Gi' }),
    await resize({ cpu: '3' }),
  ];
  return responses.map(({ status }) => status);
}

/** Whether a CRD is established once it no longer asks for another one's short name. */
async function isEstablishedAfterConflict(api: TestApi): Promise<boolean> {
  const widgets = widgetDefinition([versionWithSpec({ type: 'object' })]);
  const shows = async (plural: string, reason: string) =>
    (await api.get(`${CRDS}/${plural}.example.com`)).text.includes(`"${reason}"`);
  const define = async (kind: string, shortName: string, reason: string) => {
    const plural = `${kind.toLowerCase()}s`;
    const names = { plural, kind, shortNames: [shortName] };
    const spec = { ...(widgets['spec'] as object), names };
    await api.post(CRDS, { metadata: { name: `${plural}.example.com` }, spec });
    await api.until(() => shows(plural, reason));
  };
  await define('First', 'a', 'InitialNamesAccepted');
  await define('Second', 'a', 'ShortNamesConflict');
  const withoutShortName = { spec: { names: { shortNames: null } } };
  await api.patch(`${CRDS}/seconds.example.com`, 'merge', withoutShortName);
  // The controller takes definitions in order, so it is past the change after the next one.
  await define('Third', 'b', 'InitialNamesAccepted');
  return shows('seconds', 'InitialNamesAccepted');
}

/** The code for a Pod with its own memory, under a quota for CPU. */
async function podBesideQuota(api: TestApi): Promise<number> {
  const at = await namespaceIn(api, 'quota');
  const hard = { 'requests.cpu': '1' };
  await make(api, `${at}/resourcequotas`, { metadata: { name: 'a' }, spec: { hard } });
  await api.until(async () =>
    (await api.get(`${at}/resourcequotas/a?resourceVersion=0`)).text.includes('"used"'),
  );
  const resources = { requests: { memory: '1Mi' } };
  return (await api.post(`${at}/pods`, pod('a', {}, { resources }))).status;
}

for (const kubernetesVersion of ['1.37', '1.38']) {
  const isNew = kubernetesVersion === '1.38';

  t.test(`Kubernetes ${kubernetesVersion}`, async (t) => {
    const controllers = ['definition-names', 'quota-usage'] as const;
    const options = { kubernetesVersion, controllers, admissionPlugins: allPlugins };
    const api = await startTestApi(t, options);
    const shown = isNew ? true : undefined;
    t.strictSame(await revisionsShown(api), [shown, shown, shown]);
    t.same(await writesBeyondLimits(api), isNew ? [200, 200, 403] : [403, 403, 403]);
    t.equal(await isEstablishedAfterConflict(api), isNew);
    t.equal(await podBesideQuota(api), isNew ? 403 : 201);

    const annotations = { 'kubernetes.io/enforce-mountable-secrets': 'true' };
    const at = await namespaceIn(api, 'secrets');
    await make(api, `${at}/serviceaccounts`, { metadata: { name: 'a', annotations } });
    const mount = (source: object) =>
      api.post(
        `${at}/pods?dryRun=All`,
        pod('a', {}, { serviceAccountName: 'a', volumes: [{ name: 'v', ...source }] }),
      );
    const plain = await mount({ secret: { secretName: 's' } });
    t.match(plain.json.message, isNew ? /reference them$/ : /does not reference that secret$/);
    const projected = await mount({ projected: { sources: [{ secret: { name: 's' } }] } });
    t.equal(projected.status, isNew ? 403 : 201);

    const maps = `${at}/configmaps`;
    await make(api, maps, { metadata: { name: 'a', finalizers: ['a.b/c'] } });
    const marked = await api.delete(`${maps}/a`);
    const last = await api.patch(`${maps}/a`, 'merge', { metadata: { finalizers: null } });
    const isRaised = last.json.metadata.resourceVersion !== marked.json.metadata.resourceVersion;
    t.equal(isRaised, isNew, 'removing the last finalizer shows the revision of the deletion');

    const { status, headers } = await api.get('/apis/no.group/v1/things');
    t.match([status, headers['content-type']], [404, isNew ? 'application/json' : 'text/plain']);

    const pods = '/api/v1/namespaces/default/pods';
    await make(api, pods, pod('a'));
    const metadata = { name: 'a', labels: { '!': '' } };
    const bound = await api.post(`${pods}/a/binding`, { metadata, target: { name: 'n' } });
    const isOwnError = bound.status === 500 && bound.text.includes('metadata.labels');
    t.equal(isOwnError, isNew, "a Binding's labels are checked before the Pod is read");
  });
}
