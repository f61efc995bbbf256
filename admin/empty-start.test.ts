/** Members of `keelson etcd` whose disks are all gone, in this process (S68, S69). */
import { cpSync, mkdtempSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { utf8 } from '../base/encoding/bytes';
import { RealClock, systemRandom } from '../base/node';
import { nullLogger } from '../base/ports/logger';
import { pollUntil } from '../base/test-support/wait';
import { RAFT_PROFILES } from '../raft';
import { KV } from '../store/etcd/proto';
import { restoreMember } from '../backup/restore/restore';
import { clusterStatus, foundingConflicts } from './status';
import { etcdCaller, planMembers } from '../runtime/replica/test-support/real-members';
import { startEtcdMember, type EtcdMemberOptions } from '../runtime/etcd/member/start-member';

const failureOf = (starting: Promise<unknown>) => starting.catch(String);
const BOTH = [0, 1];
const parent = t.testdir();

async function setUp(t: Test) {
  const root = mkdtempSync(join(parent, 'cluster-'));
  const urls = (await planMembers(2)).map(({ address }) => `http://${address}`);
  const backups = { backupDir: join(root, 'backups'), backupInterval: 1_000, backupKeep: 1 };
  const flagsOf = (index: number) => ({
    name: `m${index}`,
    dataDir: join(root, `m${index}`),
    initialCluster: urls.map((url, i) => `m${i}=${url}`).join(),
    initialAdvertisePeerUrls: urls[index]!,
  });
  const lines: string[] = [];
  const start = async (index: number, options: Partial<EtcdMemberOptions>) => {
    const { promise: serving, resolve }: PromiseWithResolvers<void> = Promise.withResolvers();
    const log = (line: string) => {
      lines.push(line);
      if (line === 'serving clients') resolve();
    };
    const member = await startEtcdMember(
      {
        bootstrap: { ...flagsOf(index), isExisting: false, discovery: [] },
        ports: {
          peer: { listenUrls: [urls[index]!] },
          client: { listenUrls: ['http://127.0.0.1:0'] },
        },
        tuning: { raft: RAFT_PROFILES.up },
        ...options,
      },
      {
        clock: new RealClock(),
        random: systemRandom().random,
        logger: { ...nullLogger, info: log, warn: log, error: log },
      },
    );
    t.teardown(() => member.close());
    const etcd = etcdCaller(t, member.clientUrls![0]!.replace('http://', ''));
    return { serving, etcd, close: () => member.close() };
  };
  const startBoth = async (options: Partial<EtcdMemberOptions>) => {
    const members = await Promise.all(BOTH.map((index) => start(index, options)));
    await Promise.all(members.map(({ serving }) => serving));
    return { ...members[0]!, close: () => Promise.all(members.map((each) => each.close())) };
  };
  const logged = (pattern: RegExp, count = 1) =>
    pollUntil(() => lines.filter((it) => pattern.test(it)).length >= count, String(pattern));
  const moveAside = (index: number, name: string) =>
    renameSync(flagsOf(index).dataDir, join(root, name));

  const first = await startBoth({});
  await first.etcd.ask(KV.put, { key: utf8('precious'), value: utf8('1') });
  await first.close();
  const backingUp = await startBoth({ backups: { ...backups, backupInterval: 3_600_000 } });
  await logged(/^backup saved/, 2);
  await backingUp.close();
  for (const index of BOTH) moveAside(index, `volume${index}`);
  lines.length = 0;
  return { root, backups, flagsOf, start, startBoth, logged, moveAside };
}

t.test('members found nothing beside their backups, and the named restore works', async (t) => {
  const { backups, flagsOf, start, startBoth } = await setUp(t);
  const options = { selfHeal: true, backups };
  const errors = await Promise.all([start(0, options), start(1, { backups })].map(failureOf));
  const advice = /snapshot restore (\S+)\. To start empty on purpose, move/;
  t.match(errors, [advice, advice]);
  const [, file = ''] = advice.exec(errors[0] as string) ?? [];
  // As a member leaves it that is killed while it waits.
  writeFileSync(join(flagsOf(1).dataDir, 'keelson/lock'), 'process 1, started then\n');
  for (const index of BOTH) await restoreMember(file, { ...flagsOf(index), bumpRevision: 0 });
  const { etcd } = await startBoth(options);
  t.equal((await etcd.ask(KV.range, { key: utf8('precious') })).count, 1);
});

t.test('a founder that waits passes its liveness probes, and no others', async (t) => {
  const [peer, absent, client, metrics] = (await planMembers(4)).map(
    (it) => `http://${it.address}`,
  );
  const dataDir = mkdtempSync(join(parent, 'waiting-'));
  const flags = { name: 'a', dataDir, initialCluster: `a=${peer},b=${absent}` };
  const asking: PromiseWithResolvers<void> = Promise.withResolvers();
  const info = (line: string) => {
    if (line.includes('asking its peers')) asking.resolve();
  };
  const waiting = startEtcdMember(
    {
      bootstrap: { ...flags, initialAdvertisePeerUrls: peer!, isExisting: false, discovery: [] },
      ports: {
        peer: { listenUrls: [peer!] },
        client: { listenUrls: [client!] },
        metricsUrls: [metrics!],
      },
      tuning: {},
    },
    { clock: new RealClock(), random: systemRandom().random, logger: { ...nullLogger, info } },
  );
  await asking.promise;
  for (const url of [client, metrics]) {
    const statuses = ['livez', 'readyz'].map(
      async (path) => (await fetch(`${url}/${path}`)).status,
    );
    t.strictSame(await Promise.all(statuses), [200, 503]);
  }
  renameSync(dataDir, `${dataDir}.gone`);
  await t.rejects(waiting, { code: 'DIRECTORY_LOST' });
});

t.test('a second founding keeps the backups of the first, and is reported', async (t) => {
  const { root, backups, flagsOf, start, startBoth, logged, moveAside } = await setUp(t);
  const old = readdirSync(backups.backupDir);
  await (await startBoth({})).close();
  const second = await startBoth({ backups });
  await logged(/is a backup of another founding/, 2);
  for (const value of '123') await second.etcd.ask(KV.put, { key: utf8('k'), value: utf8(value) });
  await logged(/^backup saved/, 6);
  await second.close();
  const left = readdirSync(backups.backupDir);
  t.strictSame([left.length, old.filter((name) => !left.includes(name))], [4, []]);

  moveAside(0, 'second');
  renameSync(join(root, 'volume0'), flagsOf(0).dataDir);
  for (const index of BOTH) await start(index, {});
  await logged(
    /another founding of this cluster: it is at revision 4 with 1 key, and m0 at revision 2/,
  );
  const { responses } = await clusterStatus({ dataDir: flagsOf(0).dataDir });
  t.match(foundingConflicts(responses), [/belong to different foundings/]);
});

t.test('a waiting member leaves alone the data that appears in its directory', async (t) => {
  const { root, flagsOf, start, logged, moveAside } = await setUp(t);
  const { dataDir } = flagsOf(0);
  const volume = join(root, 'volume0');
  const files = (path: string) => readdirSync(path, { recursive: true }).sort();
  const before = files(volume);
  const waiting = t.rejects(start(0, { selfHeal: true }), { code: 'DIRECTORY_LOST' });
  await logged(/asking its peers/);
  moveAside(0, 'hidden');
  renameSync(volume, dataDir);
  await waiting;
  t.strictSame(files(dataDir), before);

  moveAside(0, 'volume0');
  const copied = t.rejects(start(0, { selfHeal: true }), /Data has appeared/);
  await logged(/asking its peers/, 2);
  cpSync(volume, dataDir, { recursive: true });
  await copied;
  const recordIn = (path: string) => readFileSync(join(path, 'keelson/member.json'), 'utf8');
  t.equal(recordIn(dataDir), recordIn(volume));
});
