/** A member whose settings list only itself, after others have joined it. */
import dns from 'node:dns';
import { once } from 'node:events';
import { mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { RealClock, systemRandom } from '../../base/node';
import { nullLogger } from '../../base/ports/logger';
import { pollUntil, turnUntil, withTimeout } from '../../base/test-support/wait';
import { readKnownPeers } from '../../setup/data-dir/known-peers';
import type { Revision } from '../../store';
import { startIdentifiedReplica } from './identified-replica';
import type { RunningReplica } from './start-replica';
import { CLUSTER_ID, planMembers, startMember } from './test-support/real-members';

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
  const known = () => readKnownPeers(join(common.dataDir, 'm0'));
  t.strictSame(known(), [], 'settings that are current need no record');
  const added = { ...second!, memberId: '00000000000000ee' };
  await founder.replica.membership.memberAdd(added);
  await hasKey(
    await startMember(t, { ...common, name: 'm1', members: [first!, added], join: true }),
  );
  await turnUntil(() => known().length === 2);
  await founder.close();
  rmSync(join(common.dataDir, 'm0', 'state'), { recursive: true });

  const rebuilt = await startMember(t, alone);
  t.ok((await rebuilt.replica.status()).rebuiltMs > 0);
  await hasKey(rebuilt);
});

async function isListening(address: string): Promise<boolean> {
  const { hostname, port } = new URL(`http://${address}`);
  const socket = connect(Number(port), hostname);
  const [result] = await Promise.allSettled([once(socket, 'connect')]);
  socket.destroy();
  return result.status === 'fulfilled';
}

t.test('a start that waits for a peer stops when its directory is replaced (S70)', async (t) => {
  const members = await planMembers(2);
  const common = { dataDir: join(directory, 'replaced'), insecurePlaintext: true, members };
  const both = await Promise.all(members.map(({ name }) => startMember(t, { ...common, name })));
  await pollUntil(() => both.every(({ replica }) => replica.figures().appliedIndex > 0));
  await Promise.all(both.map((member) => member.close()));
  const own = join(common.dataDir, 'm0');
  rmSync(join(own, 'state', 'CURRENT-STATE'));

  const waiting: PromiseWithResolvers<void> = Promise.withResolvers();
  const warn = (message: string): void => {
    if (message.startsWith('waiting for a healthy peer')) waiting.resolve();
  };
  const starting = startMember(t, { ...common, name: 'm0' }, { ...nullLogger, warn });
  await Promise.race([waiting.promise, starting]);
  renameSync(own, `${own}.aside`);
  mkdirSync(own);
  await t.rejects(
    withTimeout(starting, () => 'the start ends'),
    { code: 'DIRECTORY_LOST' },
  );

  // The abandoned rebuild ends only once a peer responds.
  await startMember(t, { ...common, name: 'm1' });
  await pollUntil(async () => !(await isListening(members[0]!.address)));
  t.same(readdirSync(own), []);
});

t.test('a first start keeps asking a peer whose name does not resolve', async (t) => {
  const memberDir = join(directory, 'unresolved');
  const { lookup } = dns;
  let failures = 0;
  const failing = (host: string, options: object, done: (error: unknown) => void): void => {
    if (host !== 'b.invalid') lookup(host, options, done);
    else {
      setImmediate(done, Object.assign(new Error('not found'), { code: 'ENOTFOUND' }));
      // This ends the start.
      if (++failures === 3) renameSync(memberDir, `${memberDir}.aside`);
    }
  };
  Object.assign(dns, { lookup: failing });
  t.teardown(() => void Object.assign(dns, { lookup }));
  const members = [...(await planMembers(1)), { name: 'b', address: 'b.invalid:1' }];
  const own = { name: 'm0', clusterId: CLUSTER_ID, members, dataDir: directory, memberDir };
  const starting = startIdentifiedReplica(
    { ...own, insecurePlaintext: true, profile: 'default' },
    { clock: new RealClock(), random: systemRandom().random, logger: nullLogger },
  );
  await t.rejects(starting, { code: 'DIRECTORY_LOST' });
});
