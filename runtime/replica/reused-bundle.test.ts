/** A restored bundle that is copied to its machine a second time (S68). */
import { cpSync, existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { RealClock, systemRandom } from '../../base/node';
import { nullLogger } from '../../base/ports/logger';
import { reserveAddress } from '../../base/test-support/free-ports';
import { ManualClock } from '../../base/test-support/manual-clock';
import { pollUntil } from '../../base/test-support/wait';
import { isMeantToVote } from '../../store/member-id';
import { restoreCluster } from '../../backup/restore/restore';
import { backupName } from '../../backup/read/backup-files';
import { SEARCH_MS } from '../../backup/read/later-backups';
import { saveSnapshot } from '../../backup/save/snapshot';
import { openStoreAccess } from '../../setup/connect/store-access';
import { bundleDirectory } from '../../setup/machines/admin-directory';
import { openStore } from '../store-entry';
import { startIdentifiedReplica } from './identified-replica';
import { rejectIfReused, type BundleMember } from './reused-bundle';

const NAMES = ['a', 'b', 'c'];
const root = t.testdir();

t.test('it heals beside its peers, and serves nothing beside its backups', async (t) => {
  const source = join(root, 'source');
  await (await openStore({ directory: source })).close();
  const members = await Promise.all(
    NAMES.map(async (name) => ({ name, address: await reserveAddress() })),
  );
  const admin = join(root, 'admin');
  const flags = { dataDir: admin, members, replicas: 3, bumpRevision: 1 };
  const { cluster } = await restoreCluster(source, flags);
  const backupDir = join(root, 'backups');
  let copies = 0;
  const startCopy = async (name: string) => {
    const dataDir = join(root, name);
    if (existsSync(dataDir)) renameSync(dataDir, `${dataDir}-${++copies}`);
    cpSync(bundleDirectory(admin, name), dataDir, { recursive: true });
    const context = { clock: new RealClock(), random: systemRandom().random, logger: nullLogger };
    const options = { dataDir, name, backupDir, existing: true, profile: 'up' } as const;
    const member = await startIdentifiedReplica({ ...options, selfHeal: true }, context);
    t.teardown(() => member.close());
    return { member, isSetAside: existsSync(join(dataDir, `${name}.unused/state`)) };
  };

  const [a, b] = await Promise.all([startCopy('a'), startCopy('b')]);
  await a.member.replica.kv.currentRevision();
  const late = await startCopy('c');
  t.notOk(late.isSetAside, 'a late first start keeps its data');
  const listed = async () => (await a.member.replica.membership.memberList()).members;
  await pollUntil(async () => (await listed()).every(({ logId }) => logId), 'all have started');
  await late.member.close();
  const again = await startCopy('c');
  t.ok(again.isSetAside);
  await pollUntil(() => a.member.replica.voters.some(isMeantToVote), 'the new ID votes');

  for (const { member } of [a, b, again]) await member.close();
  mkdirSync(backupDir);
  for (const name of NAMES) {
    const file = backupName(`${cluster.clusterId}-${name}`, '2027-01-01T00:00:00Z');
    writeFileSync(join(backupDir, file), '');
  }
  const outcomes = await Promise.all(NAMES.map((name) => startCopy(name).catch(String)));
  for (const outcome of outcomes) t.match(outcome, /no member has data.*snapshot restore/);
});

t.test('without self-healing, only a copy of a member that has run is rejected', async (t) => {
  const at = (...names: string[]): string => join(root, 'default', ...names);
  const backupDir = at('backups');
  mkdirSync(backupDir, { recursive: true });
  await (await openStore({ directory: at('source') })).close();
  const members = await Promise.all(
    NAMES.map(async (name) => ({ name, address: await reserveAddress() })),
  );
  const restore = async (into: string) => {
    const flags = { dataDir: at(into), members, replicas: 3, bumpRevision: 1 };
    return (await restoreCluster(at('source'), flags)).cluster.clusterId;
  };
  const start = async (name: string) => {
    const context = { clock: new RealClock(), random: systemRandom().random, logger: nullLogger };
    const options = { dataDir: at(name), name, backupDir, profile: 'up' } as const;
    const member = await startIdentifiedReplica(options, context);
    t.teardown(() => member.close());
    return member;
  };
  const startCopy = (name: string, from = 'first') => {
    rmSync(at(name), { recursive: true, force: true });
    cpSync(bundleDirectory(at(from), name), at(name), { recursive: true });
    return start(name);
  };
  const clusterId = await restore('first');
  const backUp = async (name: string, time: string) => {
    const file = join(backupDir, backupName(`${clusterId}-${name}`, `2027-01-01T${time}Z`));
    await saveSnapshot(file, (use) => use(openStoreAccess({ dataDir: at('first') })), {});
    return file;
  };

  const [a, b] = await Promise.all([startCopy('a'), startCopy('b')]);
  const started = async () =>
    (await a.replica.membership.memberList()).members.filter(({ logId }) => logId).length;
  await pollUntil(async () => (await started()) === 2, 'two have started');
  await backUp('a', '00:00:00');
  await backUp('b', '00:00:00');
  const late = await startCopy('c');
  await pollUntil(async () => (await started()) === 3, 'a late first start joins');
  await b.close();
  const restarted = await start('b');
  await late.close();
  await t.rejects(startCopy('c'), /c has run .* as its peer a shows.*member remove c/);

  const newest = await backUp('a', '01:00:00');
  for (const member of [a, restarted]) await member.close();
  // The last of them has taken no backup of its own.
  for (const name of NAMES) {
    const outcome = await startCopy(name).catch(String);
    t.match(outcome, `since its bundle was restored, as ${newest} shows`, name);
    t.match(outcome, 'snapshot restore with the newest backup');
  }
  await t.rejects(start('a'), /has run/, 'a second attempt');

  await restore('second');
  const [again] = await Promise.all([startCopy('a', 'second'), startCopy('b', 'second')]);
  await t.resolves(again.replica.kv.currentRevision(), 'a repeated restore, beside those backups');
});

t.test('a backup volume that fails or hangs gives a warning, and stops no start', async (t) => {
  const backupDir = join(root, 'unreadable');
  const clusterId = '0123456789abcdef';
  const own = { name: 'a' };
  const member = { cluster: { clusterId, members: [own] }, own, backupDir, directory: 'a' };
  const clock = new ManualClock();
  const causes: unknown[] = [];
  const warn = (_: string, fields?: Record<string, unknown>) => causes.push(fields?.['cause']);
  const context = { clock, random: systemRandom().random, logger: { ...nullLogger, warn } };
  const check = () => rejectIfReused(member as unknown as BundleMember, 'replace it', context);
  const addBackup = (name: string, time: string) =>
    writeFileSync(join(backupDir, backupName(`${clusterId}-${name}`, `2027-01-01T${time}Z`)), 'x');

  writeFileSync(backupDir, '');
  await check();
  t.match(causes.splice(0), [/ENOTDIR/]);

  rmSync(backupDir);
  mkdirSync(backupDir);
  addBackup('b', '01:00:00');
  await t.resolves(check(), "another member's damaged backup shows nothing");
  addBackup('a', '00:00:00');
  await t.rejects(check(), /a has run/, 'and hides no older one');
  t.same(causes, []);

  // Time passes without a turn of the event loop, so the volume cannot respond.
  const hanging = check();
  while (clock.pending === 0) await Promise.resolve();
  clock.advance(SEARCH_MS);
  await hanging;
  t.match(causes, [/has not responded for 10 s/]);
});
