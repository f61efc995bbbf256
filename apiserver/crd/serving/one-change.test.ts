/** The work for a change of one CRD does not depend on the others. */
import t from 'tap';
import { MetricsRegistry } from '../../../base/metrics';
import { Cacher } from '../../cacher';
import { ResourceTable } from '../../controllers';
import type { ResourceDefinition } from '../../registry';
import { startTestApi } from '../../test-support/test-api';
import { widgetDefinition } from '../schema/test-support/definitions';
import type { ServedCustomResource } from './custom-resources';
import { customDocuments } from './openapi-documents';
import { metricsPruner } from './prune-metrics';

const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';

function versionOf(resource: string, version: string, kind = resource): ResourceDefinition {
  const own = { group: 'g', resource, version, kind, keySegment: resource, storageVersion: 'v1' };
  return {
    ...own,
    strategy: { isStored: true },
    verbs: ['delete'],
  } as unknown as ResourceDefinition;
}

t.test('a new, changed or deleted CRD lists neither CRDs nor resources', async (t) => {
  const api = await startTestApi(t, {
    controllers: ['definition-names', 'definition-removal', 'garbage-collection', 'api-services'],
  });
  // The controllers list the CRDs once, when the first appears.
  await api.post(
    CRDS,
    JSON.stringify(widgetDefinition([{}])).replaceAll('example.com', 'first.io'),
  );
  await api.until(async () => (await api.get('/apis/first.io/v1/widgets')).status === 200);
  /* eslint-disable @typescript-eslint/unbound-method -- each is called on its receiver */
  const listings = t.capture(ResourceTable.prototype, 'served', ResourceTable.prototype.served);
  const lists = t.capture(Cacher.prototype, 'list', Cacher.prototype.list);
  /* eslint-enable @typescript-eslint/unbound-method */
  const widgets = '/apis/example.com/v1/widgets';
  await api.post(CRDS, widgetDefinition([{}]));
  await api.until(async () => (await api.get(widgets)).status === 200);
  await api.patch(`${CRDS}/widgets.example.com`, 'merge', { metadata: { labels: { a: 'b' } } });
  await api.delete(`${CRDS}/widgets.example.com`);
  await api.untilGone(widgets);
  t.equal(listings().length, 0);
  const listed = lists().map(({ receiver }) => (receiver as Cacher).resource.resource);
  t.ok(listed.includes('widgets'), 'their deletion lists the objects');
  t.notOk(listed.includes('customresourcedefinitions'));
});

t.test('the table reports the change of one CRD, and lists all in order', (t) => {
  const builtin = versionOf('z', 'v1');
  const table = new ResourceTable([builtin]);
  const changes: string[] = [];
  const text = (all: readonly ResourceDefinition[]): string =>
    all.map(({ resource, version }) => `${resource}/${version}`).join();
  table.onChange((removed, added) => changes.push(`-${text(removed)} +${text(added)}`));
  table.replace('b', [versionOf('b', 'v1'), versionOf('b', 'v2')]);
  t.equal(text(table.all()), 'z/v1,b/v1');
  table.replace('a', [versionOf('a', 'v2'), versionOf('a', 'v3')]);
  t.equal(text(table.served()), 'z/v1,a/v3,a/v2,b/v2,b/v1');
  table.replace('a', [versionOf('a', 'v1', 'b')]);
  table.replace('b', []);
  t.same(changes, ['- +b/v1', '- +a/v3', '-a/v3 +a/v1', '-b/v1 +']);
  t.equal(table.ofKind('g/v1', 'b')?.resource, 'a', 'a kind stays with the CRD that took it');
  t.equal(table.ofKind('g/v1', 'a'), undefined);
  t.equal(table.ofKind('g/v1', 'z'), builtin);
  t.end();
});

t.test('without a scrape, metrics are pruned once in many changes', (t) => {
  const metrics = new MetricsRegistry();
  const prunes = t.capture(metrics, 'removeSeries');
  const changed = metricsPruner(metrics, () => ['a', 'b', 'c'].map((a) => versionOf(a, 'v1')));
  for (let i = 0; i < 7; i++) changed();
  t.equal(prunes().length, 2);
  metrics.expose();
  metrics.expose();
  t.equal(prunes().length, 1, 'and before the first scrape after a change');
  t.end();
});

t.test('only the OpenAPI document of a changed CRD is replaced', (t) => {
  const documentsOf = customDocuments({ kubernetesVersion: '1.36', schemas: () => ({}) });
  const servedAt = (version: string, resourceVersion: string): ServedCustomResource =>
    ({
      resource: { definition: { uid: version, resourceVersion } },
      version: { definition: versionOf('a', version) },
    }) as unknown as ServedCustomResource;
  const before = documentsOf([servedAt('v1', '1'), servedAt('v2', '2')]);
  const after = documentsOf([servedAt('v1', '1'), servedAt('v2', '3')]);
  t.equal(after[0], before[0]);
  t.not(after[1]?.hash, before[1]?.hash);
  t.end();
});
