/**
 * The TypeScript samples of the library's pages, also those of the last release, compile against
 * the built declarations. `upgrade/samples-programs.long.test.ts` runs all samples, each in
 * one process. The recipes for three processes run here.
 */
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import t from 'tap';
import { packageRoot } from '../../../base/node/package-info';
import { npm } from '../../launch/fixtures/cache';
import { hasWholePrograms, readPages } from '../../upgrade/samples/pages';
import { createProject, runIn } from '../../upgrade/samples/sample-project';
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

t.test('the job of the first recipe runs once among three processes', async (t) => {
  const { programs, transcripts } = readPages().findLast(({ path }) =>
    path.endsWith('store/recipes.md'),
  )!;
  const [command = '', ...shown] = transcripts[0]!.split('\n');
  const project = createProject(t, { 'job.mjs': programs[0]! });
  const stdout = await runIn(t, project, 'bash', '-c', command.replace('$ ', ''));
  t.strictSame(stdout.split('\n'), shown);
});

t.test('each tick of the schedule runs once among three processes', async (t) => {
  const { programs } = readPages().findLast(({ path }) => path.endsWith('store/recipes.md'))!;
  const project = createProject(t, { 'ticks.mjs': programs[1]! });
  const command = 'for i in 1 2 3; do node ticks.mjs & done; wait';
  const lines = (await runIn(t, project, 'bash', '-c', command)).trim().split('\n');
  const ticks = lines.map((line) => Number(/ runs tick (\d+)$/.exec(line)![1]));
  t.ok(ticks.length >= 2);
  t.strictSame(
    ticks,
    ticks.map((_, i) => ticks[0]! + i),
  );
});

t.test('the samples compile', async (t) => {
  const project = t.testdir({ 'package.json': '{}', 'types.mts': TYPE_CHECKS });
  const pages = readPages().filter(({ path }) =>
    /\/store\/(library|store-client|values)\.md$/.test(path),
  );
  t.ok(pages.length > 0);
  for (const page of pages) {
    const [first = '', ...others] = page.programs;
    const joined = first + others.map((sample) => `{\n${sample}}\n`).join('');
    const name = `${page.version}-${basename(page.path, '.md')}`;
    for (const [i, program] of (hasWholePrograms(page) ? page.typeScript : [joined]).entries()) {
      writeFileSync(join(project, `${name}-${i}.mts`), program);
    }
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
