/** The benchmarks' client writes HTTP/2 itself, so it is checked against the store's server. */
import t, { type Test } from 'tap';
import type { ServedMember } from '../../store/etcd';
import { KV } from '../../store/etcd/proto';
import { ALL_KEYS, startEtcdMember } from '../../store/test-support/etcd-member';
import { groupKey, groupPrefix, putMany, VALUE } from '../harness/keys';
import { EtcdClient } from './etcd-client';
import { ConnectionLost } from './grpc-connection';

const KEY = groupKey('test', 0);

async function connect(t: Test, changed: Partial<ServedMember> = {}): Promise<EtcdClient> {
  const member = await startEtcdMember({ changed });
  const client = new EtcdClient([`http://${member.address}`]);
  t.teardown(async () => {
    client.close();
    await member.close();
  });
  return client;
}

t.test('methods share a connection, and a failed call rejects alone', async (t) => {
  const client = await connect(t);
  for (let version = 1; version <= 3; version++) {
    await client.put(KEY, VALUE);
    await client.put(KEY, VALUE);
    await t.rejects(client.put(new Uint8Array(), VALUE), /Put failed/);
    t.equal((await client.ask(KV.range, { key: KEY })).kvs[0]?.version, 2 * version);
  }
  t.ok(await client.renew(await client.grant(60)));
});

t.test('a watch and a range go on beyond their flow-control windows', async (t) => {
  const client = await connect(t);
  const keys = 2_250;
  const value = new Uint8Array(8_000);
  const delivered = Promise.withResolvers<undefined>();
  let events = 0;
  const cancel = await client.watch(groupPrefix('test'), 1, ({ length }) => {
    events += length;
    if (events === keys) delivered.resolve(undefined);
  });
  await putMany(client, keys, (at) => [groupKey('test', at), value]);
  await delivered.promise;
  cancel();
  t.equal((await client.ask(KV.range, ALL_KEYS)).kvs.length, keys);
});

t.test('a lost connection fails its calls, and the next call connects again', async (t) => {
  const client = await connect(t);
  const lost = client.get(KEY).catch((error: unknown) => error);
  client.close();
  t.type(await lost, ConnectionLost);
  await t.resolves(client.get(KEY));
});

t.test('a backup that ends early is an error', async (t) => {
  await t.resolves((await connect(t)).snapshot());
  async function* snapshotFile(): ReturnType<ServedMember['snapshotFile']> {
    yield await Promise.resolve({ blob: new Uint8Array(512), remainingBytes: 32 });
  }
  await t.rejects((await connect(t, { snapshotFile })).snapshot(), /lacks 32 bytes/);
});
