/** Watches that resume on a server, or a cache, that is younger than their position (K14). */
import t, { type Test } from 'tap';
import { utf8 } from '../base/encoding/bytes';
import { nullLogger, type Logger } from '../base/ports/logger';
import { versionWithSpec, widgetDefinition } from './crd/schema/test-support/definitions';
import type { ApiServerOptions } from './api-server';
import { configMap } from './test-support/bodies';
import { startTestApi, TestApi, type TestAnswer } from './test-support/test-api';

const CM = '/api/v1/namespaces/default/configmaps';
const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const WIDGETS = '/apis/example.com/v1/namespaces/default/widgets';
const EXPIRED = { type: 'ERROR', object: { code: 410 } };

const from = ({ json }: TestAnswer): string =>
  `watch=1&resourceVersion=${json.metadata.resourceVersion}`;

async function startAnother(
  t: Test,
  { kv, clock }: TestApi,
  options: Partial<ApiServerOptions> = {},
) {
  const other = new TestApi({ name: 'other', ...options }, clock, kv);
  t.teardown(() => other.close());
  await other.server.start();
  return other;
}

t.test('a new server has the earlier events with their previous states', async (t) => {
  const api = await startTestApi(t);
  const first = await api.post(CM, configMap('a', { metadata: { labels: { app: 'x' } } }));
  const left = await api.patch(`${CM}/a`, 'merge', { metadata: { labels: { app: 'y' } } });
  await api.patch(`${CM}/a`, 'merge', { metadata: { labels: { app: 'x' } } });
  await api.delete(`${CM}/a`);
  const other = await startAnother(t, api);
  const { next } = await other.watch(`${CM}?${from(first)}&labelSelector=app%3Dx`);
  await api.post(CM, configMap('b', { metadata: { labels: { app: 'x' } } }));
  const { resourceVersion } = left.json.metadata;
  t.match(await next(), {
    type: 'DELETED',
    object: { metadata: { resourceVersion, labels: { app: 'x' } } },
  });
  t.match(await next(), { type: 'ADDED', object: { metadata: { name: 'a' } } });
  t.match(await next(), { type: 'DELETED', object: { metadata: { name: 'a' } } });
  t.match(await next(), { type: 'ADDED', object: { metadata: { name: 'b' } } });
});

t.test('a deletion at the compact revision is not skipped', async (t) => {
  const api = await startTestApi(t);
  const created = await api.post(CM, configMap('a'));
  await api.delete(`${CM}/a`);
  await api.kv.compact(await api.kv.currentRevision());
  await api.post(CM, configMap('b'));
  const { next } = await (await startAnother(t, api)).watch(`${CM}?${from(created)}`);
  t.match(await next(), { type: /^(ERROR|DELETED)$/ });
});

t.test('a corrupt value that was repaired is 410, without the advice to delete it', async (t) => {
  const api = await startTestApi(t);
  const created = await api.post(CM, configMap('a'));
  const key = utf8('/registry/configmaps/default/a');
  const { keyValue } = await api.kv.get(key);
  await api.kv.commit([{ key, value: utf8('corrupt') }]);
  await api.kv.commit([{ key, value: keyValue?.value }]);
  const warnings: string[] = [];
  const logger: Logger = { ...nullLogger, warn: (text) => warnings.push(text), with: () => logger };
  const { next } = await (await startAnother(t, api, { logger })).watch(`${CM}?${from(created)}`);
  t.match(await next(), EXPIRED);
  t.same(warnings, []);
});

t.test('a new default of a selectable field makes clients relist', async (t) => {
  const api = await startTestApi(t, { controllers: ['definition-names'] });
  const versionsWith = (color: string) => [
    {
      ...versionWithSpec({
        type: 'object',
        properties: { color: { type: 'string', ...(color !== '' && { default: color }) } },
      }),
      selectableFields: [{ jsonPath: '.spec.color' }],
    },
  ];
  const red = `${WIDGETS}?fieldSelector=spec.color%3Dred`;
  await api.post(CRDS, widgetDefinition(versionsWith('')));
  await api.until(async () => (await api.get(red)).status === 200);
  const widget = { apiVersion: 'example.com/v1', kind: 'Widget', spec: {} };
  await api.post(WIDGETS, { ...widget, metadata: { name: 'a' } });
  const listed = await api.get(red);
  t.same(listed.json.items, []);
  const { spec } = widgetDefinition(versionsWith('red'));
  await api.patch(`${CRDS}/widgets.example.com`, 'merge', { spec });
  await api.until(async () => (await api.get(red)).text.includes('"name":"a"'));
  const relisted = await api.get(red);
  await api.post(WIDGETS, { ...widget, metadata: { name: 'b' } });
  const first = async (server: TestApi, url: string) => (await server.watch(url)).next();
  const added = { type: 'ADDED', object: { metadata: { name: 'b' } } };
  t.match(await first(api, `${red}&${from(listed)}`), EXPIRED);
  for (const withoutCache of [false, true]) {
    const other = await startAnother(t, api, { withoutCache });
    const byName = `${WIDGETS}?fieldSelector=metadata.name%3Db`;
    t.match(await first(other, `${byName}&${from(listed)}`), added, 'no default changes a name');
    t.match(await first(other, `${red}&${from(listed)}`), EXPIRED, 'on a later server too');
    t.match(await first(other, `${red}&${from(relisted)}`), added);
  }
});
