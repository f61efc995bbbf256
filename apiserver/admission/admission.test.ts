/** The admission chain and NamespaceLifecycle (K42, K66, K74). */
import t from 'tap';
import { MetricsRegistry } from '../../base/metrics';
import { ManualClock } from '../../base/test-support/manual-clock';
import type { KubernetesObject } from '../machinery/object';
import { isApiError } from '../machinery/status';
import type { StoredObject } from '../storage/storage';
import {
  AdmissionChain,
  NamespaceLifecycle,
  type AdmissionAttributes,
  type AdmissionPlugin,
  type NamespaceReader,
} from '.';

function attributes(change: Partial<AdmissionAttributes> = {}): AdmissionAttributes {
  return {
    operation: 'create',
    resource: { group: '', version: 'v1', resource: 'configmaps' },
    subresource: '',
    kind: { group: '', version: 'v1', kind: 'ConfigMap' },
    namespace: 'here',
    name: 'x',
    object: { metadata: { name: 'x' } },
    oldObject: undefined,
    user: { name: 'u', uid: '', groups: [], extra: {} },
    isDryRun: false,
    warn: () => undefined,
    annotate: () => undefined,
    ...change,
  };
}

/** Namespaces that exist; those of `cached` are also in the cache. */
function namespaces(
  existing: Record<string, KubernetesObject['metadata']>,
  cached: readonly string[] = Object.keys(existing),
): NamespaceReader {
  return {
    get: (path, freshness) => {
      const metadata = existing[path];
      const isVisible = freshness.kind === 'consistent' || cached.includes(path);
      const stored: StoredObject | undefined =
        metadata === undefined || !isVisible
          ? undefined
          : { path, resourceVersion: '5', object: { metadata }, json: new Uint8Array() };
      return Promise.resolve(stored);
    },
  };
}

t.test('K66: plugins mutate the object in order, then each may reject the result', async (t) => {
  const order: string[] = [];
  const step = (name: string) => ({
    name,
    mutate: (a: AdmissionAttributes) => {
      order.push(`${name} mutates`);
      const seen = a.object?.['seen'];
      const before = typeof seen === 'string' ? seen : '';
      return Promise.resolve({ metadata: {}, ...a.object, seen: before + name });
    },
    validate: () => {
      order.push(`${name} validates`);
      return Promise.resolve();
    },
  });
  const chain = new AdmissionChain([step('a'), step('b')], {
    clock: new ManualClock(),
    metrics: new MetricsRegistry(),
  });
  const object = await chain.mutate(attributes());
  await chain.validate(attributes());
  t.equal(object?.['seen'], 'ab');
  t.same(order, ['a mutates', 'b mutates', 'a validates', 'b validates']);
});

t.test('K66: a plugin is called only for the resources that it names', async (t) => {
  const asked: string[] = [];
  const plugin = (name: string, resources?: readonly string[]): AdmissionPlugin => ({
    name,
    ...(resources === undefined ? {} : { resources }),
    validate: () => Promise.resolve(void asked.push(name)),
  });
  const plugins = [plugin('a', ['pods']), plugin('b'), plugin('c', ['deployments.apps'])];
  const chain = new AdmissionChain(plugins, {
    clock: new ManualClock(),
    metrics: new MetricsRegistry(),
  });
  await chain.validate(attributes());
  t.same(asked.splice(0), ['b']);
  const resource = { group: 'apps', version: 'v1', resource: 'deployments' };
  await chain.validate(attributes({ resource }));
  t.same(asked, ['b', 'c']);
});

t.test('K42: nothing is created in an absent or terminating namespace', async (t) => {
  const plugin = new NamespaceLifecycle(
    namespaces({ here: {}, fresh: {}, going: { deletionTimestamp: '2026-01-01T00:00:00Z' } }, [
      'here',
      'going',
    ]),
  );
  await t.resolves(plugin.mutate(attributes()));
  await t.resolves(plugin.mutate(attributes({ namespace: 'fresh' })), 'not in the cache yet');
  await t.resolves(plugin.mutate(attributes({ namespace: '' })), 'cluster scope');
  await t.resolves(plugin.mutate(attributes({ operation: 'update', namespace: 'going' })));

  const absent = await plugin.mutate(attributes({ namespace: 'nowhere' })).catch((e: unknown) => e);
  t.ok(isApiError(absent, 'NotFound'));
  t.equal((absent as Error).message, 'namespaces "nowhere" not found');

  const going = await plugin.mutate(attributes({ namespace: 'going' })).catch((e: unknown) => e);
  t.ok(isApiError(going, 'Forbidden'));
  t.equal(
    (going as Error).message,
    'configmaps "x" is forbidden: unable to create new content in namespace going ' +
      'because it is being terminated',
  );
  if (isApiError(going)) t.equal(going.status.details?.causes?.[0]?.reason, 'NamespaceTerminating');
});

t.test('K42: before 1.37, nothing is updated in an absent namespace', async (t) => {
  const reader = namespaces({ fresh: {} }, []);
  const update = attributes({ operation: 'update', namespace: 'gone' });
  const plugin = new NamespaceLifecycle(reader);
  await t.rejects(plugin.mutate(update), { message: 'namespaces "gone" not found' });
  await t.resolves(plugin.mutate({ ...update, namespace: 'fresh' }), 'not in the cache yet');
  await t.resolves(plugin.mutate({ ...update, operation: 'delete' }));
  await t.resolves(new NamespaceLifecycle(reader, { allowsUpdates: true }).mutate(update));
});

t.test('K74: default, kube-system and kube-public cannot be deleted', async (t) => {
  const plugin = new NamespaceLifecycle(namespaces({}));
  const remove = (name: string) =>
    plugin.mutate(
      attributes({
        operation: 'delete',
        resource: { group: '', version: 'v1', resource: 'namespaces' },
        namespace: name,
        name,
        object: undefined,
      }),
    );
  for (const name of ['default', 'kube-system', 'kube-public']) {
    await t.rejects(remove(name), {
      message: `namespaces "${name}" is forbidden: this namespace may not be deleted`,
    });
  }
  await t.resolves(remove('mine'));
});
