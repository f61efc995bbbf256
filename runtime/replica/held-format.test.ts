/** What real members that hold their storage format still accept, and what they warn of. */
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { nullLogger } from '../../base/ports/logger';
import { KV } from '../../store/etcd/proto';
import { etcdCaller, planMembers, startMember } from './test-support/real-members';

const dataDir = t.testdir();

t.test('a hold keeps a raised limit of operations, and warns only in format 1', async (t) => {
  const members = await planMembers(2);
  const tuning = { limits: { operationsPerTxnMax: 200 } };
  const common = { dataDir, members, insecurePlaintext: true, tuning };
  const warnings: string[] = [];
  const logger = { ...nullLogger, warn: (message: string) => void warnings.push(message) };
  const warned = () => warnings.splice(0).filter((each) => each.includes('exactly-once')).length;
  const startAll = (holdFormat: boolean) =>
    Promise.all(members.map(({ name }) => startMember(t, { ...common, name, holdFormat }, logger)));

  const held = await startAll(true);
  t.equal(warned(), 2);
  const { replica } = held[0]!;
  await replica.kv.currentRevision();
  const success = Array.from({ length: 200 }, (_, i) => ({ requestPut: { key: utf8(`k${i}`) } }));
  t.match(await etcdCaller(t, replica.address).ask(KV.txn, { success }), { succeeded: true });
  t.equal((await replica.status()).format?.version, 1);
  for (const member of held) await member.close();

  const free = await startAll(false);
  await free[0]!.replica.kv.currentRevision();
  t.ok(await free[0]!.replica.kv.openSession());
  await free[1]!.replica.kv.currentRevision();
  for (const member of free) await member.close();
  await startAll(true);
  t.equal(warned(), 0, 'format 2 has exactly-once writes');
});
