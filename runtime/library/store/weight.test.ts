/** What a program loads and stores for a small store. */
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import t from 'tap';
import { builtPath } from '../../../base/node/package-info';
import { openStore } from '../../store-entry';
import { asPackagedProgram, freeMembers, memberOptions } from './test-support';

/** The files and built-in modules that a new process loads for one read. */
async function loadedFor(options: object) {
  const script = `
    require(process.argv[1]).openStore(${JSON.stringify(options)}).then(async (store) => {
      await store.get('a');
      console.log([...Object.keys(require.cache), ...process.moduleLoadList].join('\\n'));
      await store.close();
    });`;
  const args = ['-e', script, builtPath('runtime/store-entry.ts')];
  return (await promisify(execFile)(process.execPath, args)).stdout;
}

t.test(
  'the program of a sole store loads no addon and no TLS, and a guest no engine',
  async (t) => {
    const directory = t.testdir();
    const sole = await loadedFor({ directory });
    t.notMatch(sole, /classic-level|fs-native-extensions/);
    t.notMatch(sole, /^NativeModule (tls|http2?)$/m);
    await using host = await openStore({ directory, shared: true });
    await host.ready();
    t.notMatch(await loadedFor({ directory, shared: true }), /classic-level|store\/engine/);
  },
);

t.test('only a store with members starts a thread for its WAL at once', async (t) => {
  // Then the member's threads are in this process's report.
  t.teardown(asPackagedProgram());
  type Report = { workers: Report[] };
  const nested = () => (process.report.getReport() as Report).workers.flatMap((it) => it.workers);
  const root = t.testdir();
  await using sole = await openStore({ directory: join(root, 'sole'), shared: true });
  await sole.put('key', '');
  t.equal(nested().length, 0);
  await using voter = await openStore(memberOptions(root, 'a', await freeMembers('a')));
  await voter.put('key', '');
  t.equal(nested().length, 1);
  await sole.put('key', '', { leaseId: (await sole.lease(60)).leaseId });
  t.equal(nested().length, 2, 'a sole store starts it for a lease');
});

t.test('the bundles hold nothing of Kubernetes, gRPC or metrics', (t) => {
  const sourcesOf = (path: string) =>
    (JSON.parse(readFileSync(`${path}.map`, 'utf8')) as { sources: string[] }).sources;
  const client = sourcesOf(builtPath('runtime/library/store/open-durable.ts'));
  const member = sourcesOf(builtPath('runtime/library/store/member/worker.ts'));
  const foreign = /apiserver\/|workloads\/|store\/etcd\/|base\/metrics\/|prom-client|peculiar/;
  t.notMatch([...client, ...member].join(), foreign);
  t.match(member.join(), /store\/engine\/level\/level-engine/);
  t.notMatch(client.join(), /store\/engine\/level\//);
  t.end();
});

t.test('a store with one key takes less than 1 MiB, however often it is opened', async (t) => {
  const directory = t.testdir();
  for (let run = 0; run < 10; run++) {
    await using store = await openStore({ directory });
    await store.put('run', `${run}`);
  }
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  t.ok(names.reduce((sum, name) => sum + statSync(join(directory, name)).size, 0) < 2 ** 20);
  t.notMatch(names.join(), /retained/);
});

t.test('counts and deletes are right at once, before the keys are indexed', async (t) => {
  const directory = t.testdir();
  const first = await openStore({ directory });
  for (let group = 0; group < 50; group++) {
    const keys = Array.from({ length: 100 }, (_, n) => `/${group % 2}/${group}/${n}`);
    await first.txn({ success: keys.map((key) => ({ kind: 'put', key, value: '' })) });
  }
  await first.close();
  await using store = await openStore({ directory });
  t.equal((await store.delete({ prefix: '/1/' })).deleted, 2_500);
  await store.put('/0/new', '');
  t.equal((await store.count({ prefix: '/' })).count, 2_501);
});
