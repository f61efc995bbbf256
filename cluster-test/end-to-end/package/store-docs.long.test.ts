/**
 * The samples of store-client.md and values.md, also those of each release, compile against the
 * built declarations. `upgrade/samples-programs.long.test.ts` runs them.
 */
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import t from 'tap';
import { packageRoot } from '../../../base/node/package-info';
import { npm } from '../../launch/fixtures/cache';
import { readPages } from '../../upgrade/samples/pages';
import { run } from '../../launch/kubectl';

/** Programs against the types of earlier releases, and mistakes that must not compile. */
const TYPE_CHECKS = `
  import type { KeyValue, Kv, KvClient, Revision, StoreClient, Txn, TxnKv } from 'keelson/store';
  export async function check(store: StoreClient, txn: Txn, pair: KeyValue) {
    const clients: [Kv, TxnKv, KvClient] = [store, store, store];
    await store.txn(txn);
    const { results } = await store.txn({ compare: [], success: [{ kind: 'range', key: 'key' }] });
    if (results[0].kind === 'range') results[0].keyValues.map(({ key }) => key.toString('hex'));
    for (const each of results) if (each.kind === 'txn') each.result.succeeded;
    await store.txn({ success: ['a'].map((key) => ({ kind: 'deleteRange', key })) });
    await store.optimisticPut(pair.key, pair.value, 0 as Revision);
    const found: KeyValue | undefined = (await store.get(pair.key)).keyValue;
    let revision: Revision = await store.currentRevision();
    revision += 1;
    await clients[2].compact(revision - 1);
    for await (const batch of store.watch({ start: pair.key, end: undefined })) {
      if (batch.kind === 'events') batch.events[0]?.keyValue.value.toString('hex');
    }
    // @ts-expect-error
    await store.put('key', 1);
    // @ts-expect-error
    await store.list({ prefx: '/' });
    // @ts-expect-error
    await store.get('key', { revision: '1' });
    // @ts-expect-error
    await store.txn({ compare: [{ key: 'key' }] });
    // @ts-expect-error
    await store.txn({ success: [{ kind: 'put', key: 'key' }] });
    return found;
  }`;

t.test('the samples compile', async (t) => {
  const project = t.testdir({ 'package.json': '{}', 'types.mts': TYPE_CHECKS });
  const pages = readPages().filter(({ path }) =>
    ['store-client.md', 'values.md'].includes(basename(path)),
  );
  t.ok(pages.length > 0);
  for (const { version, path, programs } of pages) {
    const [first = '', ...others] = programs;
    const program = first + others.map((sample) => `{\n${sample}}\n`).join('');
    writeFileSync(join(project, `${version}-${basename(path, '.md')}.mts`), program);
  }
  mkdirSync(join(project, 'node_modules'));
  symlinkSync(packageRoot(), join(project, 'node_modules', 'keelson'));
  symlinkSync(join(packageRoot(), 'node_modules', 'zod'), join(project, 'node_modules', 'zod'));
  const compilerOptions = { module: 'nodenext', target: 'es2022', strict: true, types: ['node'] };
  writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions }));

  // `npm test` builds without declarations.
  npm(packageRoot(), 'run', 'build');
  const tsc = await run(process.execPath, [require.resolve('typescript/bin/tsc'), '-p', project]);
  t.equal(tsc.exitCode, 0, tsc.stdout);
});
