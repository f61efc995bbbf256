/** Grouping and ranking, on versions in key order. */
import { deepEqual } from 'node:assert';
import { Readable } from 'node:stream';
import fc from 'fast-check';
import t from 'tap';
import { tally, type UsageQuery } from './tally';

function tallyOf(keys: readonly string[], query: UsageQuery & { prefix?: string }) {
  const chunks = keys
    .filter((key) => key.startsWith(query.prefix ?? ''))
    .sort()
    .map((key) => [{ key: Buffer.from(key, 'latin1'), valueBytes: 0, version: 1, endRevision: 0 }]);
  return tally(Readable.from(chunks), { limit: 1_000, ...query }, 1);
}

t.test("names Kubernetes' resources", async (t) => {
  const names = {
    '/registry/minions/': 'nodes',
    '/registry/services/specs/': 'services',
    '/registry/services/endpoints/': 'endpoints',
    '/registry/example.com/minions/': 'minions.example.com',
    '/registry/pods/': 'pods',
    '/registry/masterleases/': undefined,
  };
  const keys = Object.keys(names).map((prefix) => `${prefix}ci/a`);
  for (const prefix of ['', '/', '/registry', '/registry/']) {
    const { prefixes } = await tallyOf(keys, { prefix });
    t.strictSame(Object.fromEntries(prefixes.map((it) => [it.key, it.resource])), names);
  }
  for (const query of [{ prefix: '/registry/pods' }, { prefix: '/registry/pods/' }]) {
    t.equal((await tallyOf(keys, query)).prefixes[0]?.key, '/registry/pods/ci/');
  }
});

t.test('groups by depth and separator, and keeps binary keys', async (t) => {
  const rows = async (query: Parameters<typeof tallyOf>[1]) =>
    (await tallyOf(['/a/b/c', '/a/d', 'u:1', 'u:2'], query)).prefixes.map((it) => it.key).sort();
  t.strictSame(await rows({}), ['/a/', 'u:1', 'u:2']);
  t.strictSame(await rows({ depth: 2, prefix: '/' }), ['/a/b/', '/a/d']);
  t.strictSame(await rows({ prefix: '/a' }), ['/a/b/', '/a/d']);
  t.strictSame(await rows({ separator: ':' }), ['/a/b/c', '/a/d', 'u:']);
  t.equal((await tallyOf(['\xff'], {})).largestKeys[0]?.keyBase64, '/w==');
});

t.test('each prefix has one row, and a limit keeps the largest and sums the rest', async (t) => {
  const part = fc.constantFrom('/registry/', '/', 'a', 'a.b', 'services', ':', '-', 'z');
  const key = fc.array(part, { minLength: 1, maxLength: 6 }).map((parts) => parts.join(''));
  const query = fc.record({
    prefix: fc.constantFrom('', '/', '/registry/', 'a'),
    depth: fc.constantFrom(1, 2, 3),
    separator: fc.constantFrom('/', ':', '::'),
  });
  const property = fc.property(
    fc.uniqueArray(key, { minLength: 200 }),
    query,
    async (keys, query) => {
      const all = await tallyOf(keys, query);
      deepEqual(new Set(all.prefixes.map((it) => it.key)).size, all.prefixes.length);
      const { prefixes, others, total } = await tallyOf(keys, { ...query, limit: 3 });
      deepEqual(prefixes, all.prefixes.toSorted((a, b) => b.liveBytes - a.liveBytes).slice(0, 3));
      deepEqual(
        prefixes.reduce((sum, it) => sum + it.liveBytes, others.liveBytes),
        total.liveBytes,
      );
    },
  );
  await t.resolves(fc.assert(property));
});
