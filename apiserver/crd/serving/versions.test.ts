/**
 * How CEL, CRDs and admission differ by version of Kubernetes. A scenario sends these samples to
 * kube-apiserver up to 1.36; the later results follow its source.
 */
import t, { type Test } from 'tap';
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import { KUBERNETES_VERSIONS, type KubernetesVersion } from '../../features';
import type { JsonObject } from '../../machinery/object';
import { ADMISSION_API, ruleFor, webhookSpec } from '../../test-support/admission-webhooks';
import { allPlugins } from '../../test-support/guarded-api';
import { startTestApi, TestApi, type TestAnswer } from '../../test-support/test-api';
import { versionWithSpec, widgetDefinition } from '../schema/test-support/definitions';
import {
  EXPRESSIONS,
  LOOSE_STATUS,
  objectOf,
  SCHEMAS,
  STRICT_STATUS,
  VERSIONED_SPEC,
} from '../schema/test-support/version-samples';

const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const CRD = `${CRDS}/widgets.example.com`;
const WIDGETS = '/apis/example.com/v1/namespaces/default/widgets';
const POLICIES = `${ADMISSION_API}/validatingadmissionpolicies`;
const WEBHOOKS = `${ADMISSION_API}/validatingwebhookconfigurations`;
const CLASSES = '/apis/resource.k8s.io/v1/deviceclasses';

const crdOf = (spec: JsonObject) => widgetDefinition([versionWithSpec(spec)]);
const policyOf = (expression: string) => ({
  metadata: { name: 'a' },
  spec: {
    matchConstraints: { resourceRules: [ruleFor('secrets')] },
    validations: [{ expression }],
  },
});
const webhooksOf = (expression: string, name = 'a') => {
  const fields = {
    clientConfig: { url: 'https://hook.test' },
    matchConditions: [{ name: 'a', expression }],
  };
  return { metadata: { name }, webhooks: [webhookSpec('a', fields)] };
};
const classOf = (expression: string) => ({
  metadata: { name: 'a' },
  spec: { selectors: [{ cel: { expression } }] },
});
const widget = (name: string, spec: object) => ({
  apiVersion: 'example.com/v1',
  kind: 'Widget',
  metadata: { name },
  spec,
});

/** The message of a rejection, or else the warnings. */
const textOf = ({ status, json, headers }: TestAnswer): string =>
  status < 300 ? String(headers['warning'] ?? '') : json.message;

for (const kubernetesVersion of KUBERNETES_VERSIONS) {
  const since = (first: KubernetesVersion): boolean => kubernetesVersion >= first;

  t.test(`Kubernetes ${kubernetesVersion}`, async (t) => {
    const controllers = ['definition-names'] as const;
    const api = await startTestApi(t, {
      kubernetesVersion,
      controllers,
      admissionPlugins: allPlugins,
    });
    const tryOut = async (url: string, body: object) =>
      textOf(await api.post(`${url}?dryRun=All`, body));
    await t.test('new expressions', async (t) => {
      for (const [first, expression, error] of EXPRESSIONS) {
        const wanted = since(first) ? /^$/ : error;
        t.match(await tryOut(CRDS, crdOf(objectOf({}, expression))), wanted, expression);
        t.match(await tryOut(POLICIES, policyOf(expression)), wanted, expression);
        t.match(await tryOut(WEBHOOKS, webhooksOf(expression)), wanted, expression);
        if (since('1.34')) t.match(await tryOut(CLASSES, classOf(expression)), wanted, expression);
      }
      t.match(await tryOut(POLICIES, policyOf('[1].existsOne(v, v == 1)')), /undeclared reference/);
      const unknown = await tryOut(POLICIES, policyOf('other'));
      t.equal(unknown.includes('in container'), !since('1.38'));
      const surrogate = await tryOut(POLICIES, policyOf("'\\ud800' != ''"));
      t.match(surrogate, since('1.33') ? /Syntax error/ : /^$/);
    });
    await t.test('estimated costs', async (t) => {
      for (const [first, spec, error] of SCHEMAS) {
        t.match(await tryOut(CRDS, crdOf(spec)), since(first) ? /^$/ : error, JSON.stringify(spec));
      }
    });
    await t.test('formats of defaults', async (t) => {
      const name = { type: 'string', format: 'k8s-short-name', default: 'A' };
      const answer = await api.post(`${CRDS}?dryRun=All`, crdOf(objectOf({ name })));
      t.equal(answer.status, since('1.34') ? 422 : 201);
    });
    await t.test('warnings', async (t) => {
      const warningOf = (type: string, format: string) => tryOut(CRDS, crdOf({ type, format }));
      t.equal((await warningOf('string', 'other')) !== '', since('1.34'));
      t.equal((await warningOf('string', 'k8s-long-name')) !== '', since('1.34') && !since('1.35'));
      const items = { type: 'object', 'x-kubernetes-map-type': 'atomic' };
      const set = crdOf({ type: 'array', 'x-kubernetes-list-type': 'set', items });
      t.match(await tryOut(CRDS, set), since('1.37') ? /set for items of type/ : /^$/);
      t.equal((await warningOf('integer', 'uint8')) !== '', since('1.36'));
      t.equal(
        (await tryOut(WEBHOOKS, webhooksOf('true', 'a.static.k8s.io'))) !== '',
        since('1.36'),
      );
    });
    await t.test('custom resources', (t) => checkCustomResources(t, api, since));
  });
}

async function checkCustomResources(
  test: Test,
  api: TestApi,
  since: (first: KubernetesVersion) => boolean,
) {
  const definition = (status: JsonObject) =>
    widgetDefinition([
      {
        subresources: { status: {} },
        schema: { openAPIV3Schema: objectOf({ spec: VERSIONED_SPEC, status }) },
      },
    ]);
  await api.post(CRDS, definition(LOOSE_STATUS));
  await api.until(async () => (await api.post(WIDGETS, widget('a', {}))).status === 201);
  const tryOut = async (fields: object) =>
    textOf(await api.post(`${WIDGETS}?dryRun=All`, widget('b', fields)));
  test.match(await tryOut({ name: 'A' }), since('1.35') ? /k8s-short-name/ : /^$/);
  test.match(await tryOut({ small: 2 ** 31 }), since('1.36') ? /int32/ : /^$/);
  test.match(await tryOut({ text: '' }), since('1.34') ? /^$/ : /index out of range: -1/);
  test.match(await tryOut({ text: 'a' }), since('1.35') ? /value: "a"/ : /value: "string"/);
  test.match(await tryOut({ few: [] }), since('1.38') ? /Too few: 0/ : /should have at least 1/);
  test.match(await tryOut({ short: 'a' }), since('1.38') ? /Too short/ : /at least 2 chars/);
  test.match(await tryOut({ ratio: 2 }), since('1.33') ? /^$/ : /failed rule/);
  test.match(await tryOut({ pair: { n: null } }), since('1.34') ? /^$/ : /failed rule/);

  const setStatus = (status: object) =>
    api.patch(`${WIDGETS}/a/status?dryRun=All`, 'merge', { status });
  await api.patch(`${WIDGETS}/a/status`, 'merge', { status: { a: 1, b: 1 } });
  await api.patch(CRD, 'merge', { spec: definition(STRICT_STATUS)['spec'] });
  await api.until(async () => (await setStatus({ a: 2 })).status === 422);
  test.equal(
    (await setStatus({ b: 0, c: 1 })).status,
    since('1.33') ? 200 : 422,
    'ratcheted keyword',
  );
  test.equal((await setStatus({ a: 0, c: 1 })).status, since('1.33') ? 200 : 422, 'ratcheted rule');

  await api.delete(CRD);
  await api.until(async () => (await tryOut({})).includes('terminating'));
  test.equal((await api.post(WIDGETS, widget('b', {}))).status, since('1.34') ? 403 : 405);
}

t.test(
  'an older server runs what a newer one stored, and keeps what it has the library for',
  async (t) => {
    const newer = await startTestApi(t, { controllers: ['definition-names'] });
    const kept = "isSemver('a')";
    const later = '[2, 1].sort()[0] == 2';
    await newer.post(CRDS, crdOf(objectOf({}, kept)));
    await newer.post(POLICIES, policyOf(kept));
    await newer.until(async () => (await newer.get(WIDGETS)).status === 200);
    const older = new TestApi({ kubernetesVersion: '1.33' }, newer.clock, newer.kv);
    t.teardown(() => older.server.close());
    await older.server.start();
    const update = async (url: string, body: object) =>
      textOf(await older.patch(`${url}?dryRun=All`, 'merge', body));
    t.equal(await update(CRD, crdOf(objectOf({ n: { type: 'integer' } }, kept))), '');
    t.match(await update(CRD, crdOf(objectOf({}, `!${kept}`))), /undeclared reference/);
    t.equal(await update(`${POLICIES}/a`, { spec: { failurePolicy: 'Ignore' } }), '');
    t.match(await update(`${POLICIES}/a`, policyOf(`!${kept}`)), /undeclared reference/);
    await newer.patch(CRD, 'merge', crdOf(objectOf({}, later)));
    const create = async () => textOf(await older.post(`${WIDGETS}?dryRun=All`, widget('a', {})));
    await older.until(async () => (await create()).includes('sort'));
    t.match(await create(), /failed rule: \[2, 1\]/);
  },
);

t.test('a rule with existsOne that 0.4.0 stored still runs, and survives an update', async (t) => {
  const api = await startTestApi(t, { controllers: ['definition-names'] });
  const schemaWith = (macro: string) =>
    objectOf({ n: { type: 'integer' } }, `[1].${macro}(v, v == self.n)`);
  await api.post(CRDS, crdOf(schemaWith('exists_one')));
  await api.until(async () => (await api.get(WIDGETS)).status === 200);
  const key = utf8('/registry/apiextensions.k8s.io/customresourcedefinitions/widgets.example.com');
  const { value, modRevision } = (await api.kv.get(key)).keyValue!;
  await api.kv.optimisticPut(
    key,
    utf8(fromUtf8(value).replace('exists_one', 'existsOne')),
    modRevision,
  );
  t.equal(
    (await api.patch(CRD, 'merge', crdOf({ ...schemaWith('existsOne'), description: 'd' }))).status,
    200,
  );
  const create = async (n: number) => textOf(await api.post(WIDGETS, widget('a', { n })));
  await api.until(async () => (await create(2)).includes('failed rule: [1].existsOne'));
  t.equal(await create(1), '');
});
