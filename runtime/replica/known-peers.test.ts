/** A member whose settings list only itself, after others have joined it. */
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { turnUntil } from '../../base/test-support/wait';
import type { Revision } from '../../store';
import type { RunningReplica } from './start-replica';
import { planMembers, startMember } from './test-support/real-members';

const directory = t.testdir();

async function hasKey({ replica }: RunningReplica): Promise<void> {
  const read = () => replica.kv.get(utf8('key'), { serializable: true });
  await turnUntil(async () => (await read()).keyValue !== undefined, 'the key is replicated');
}

t.test('it rebuilds a lost state from the members that were added (S7)', async (t) => {
  const [first, second] = await planMembers(2);
  const common = { dataDir: directory, insecurePlaintext: true };
  const alone = { ...common, name: 'm0', members: [first!] };
  const founder = await startMember(t, alone);
  await founder.replica.kv.optimisticPut(utf8('key'), utf8('1'), 0 as Revision);
  const file = join(common.dataDir, 'm0', 'peers.json');
  t.notOk(existsSync(file), 'settings that are current need no file');
  const added = { ...second!, memberId: '00000000000000ee' };
  await founder.replica.membership.memberAdd(added);
  await hasKey(
    await startMember(t, { ...common, name: 'm1', members: [first!, added], join: true }),
  );
  await turnUntil(() => existsSync(file));
  await founder.close();
  rmSync(join(common.dataDir, 'm0', 'state'), { recursive: true });

  const rebuilt = await startMember(t, alone);
  t.ok((await rebuilt.replica.status()).rebuiltMs > 0);
  await hasKey(rebuilt);
});
