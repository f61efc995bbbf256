/** A restored bundle that is copied to its machine a second time (S68). */
import { cpSync, existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { RealClock, systemRandom } from '../../base/node';
import { nullLogger } from '../../base/ports/logger';
import { reserveAddress } from '../../base/test-support/free-ports';
import { pollUntil } from '../../base/test-support/wait';
import { isMeantToVote } from '../../store/member-id';
import { restoreCluster } from '../../backup/restore/restore';
import { backupName } from '../../backup/read/backup-files';
import { bundleDirectory } from '../../setup/machines/admin-directory';
import { openStore } from '../store-entry';
import { startIdentifiedReplica } from './identified-replica';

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
