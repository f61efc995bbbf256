/** Members with `ETCD_ROOT_PASSWORD` and plaintext peers, which must never be open. */
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { RealClock, systemRandom, WsNetwork } from '../../../base/node';
import { nullLogger } from '../../../base/ports/logger';
import { RELEASE_NUMBER } from '../../../base/releases';
import { RAFT_PROFILES } from '../../../raft';
import { encodeHello } from '../../../raft/transport/codec';
import { CLOSE_CODES } from '../../../raft/transport/hello';
import { HELLO_SCHEMA } from '../../../store/replica';
import { requireMemberFile } from '../../../setup/data-dir/member-file';
import { planMembers } from '../../replica/test-support/real-members';
import { connectStore } from '../../store-entry';
import { startEtcdMember } from './start-member';

const root = t.testdir();
const KEY = { key: 'aw==' };

async function plan(t: Test, count: number) {
  const addresses = (await planMembers(count)).map(({ address }) => address);
  return async (index: number, rootPassword?: string, size = count, isExisting = false) => {
    let onServing = (): void => undefined;
    const serving = new Promise<void>((resolve) => (onServing = resolve));
    const log: string[] = [];
    const info = (message: string, fields?: object) => {
      log.push(`${message} ${JSON.stringify(fields)}`);
      if (message === 'serving clients') onServing();
    };
    const logger = { ...nullLogger, info, warn: info };
    const address = addresses[index]!;
    const listed = addresses.slice(0, size).map((each, i) => `m${i}=http://${each}`);
    const dataDir = join(root, address.replace(/\D/g, ''));
    const urls = { initialCluster: listed.join(), initialAdvertisePeerUrls: `http://${address}` };
    const member = await startEtcdMember(
      {
        bootstrap: { name: `m${index}`, dataDir, ...urls, isExisting, discovery: [] },
        ports: {
          peer: { listenUrls: [`http://${address}`] },
          client: { listenUrls: ['http://127.0.0.1:0'] },
        },
        tuning: { raft: RAFT_PROFILES.default, login: { bcryptCost: 4 } },
        rootPassword,
      },
      { clock: new RealClock(), random: systemRandom().random, logger },
    );
    t.teardown(() => member.close());
    const url = member.clientUrls![0]!;
    const post = async (path: string, body: object, token?: string) => {
      const headers = { connection: 'close', ...(token !== undefined && { authorization: token }) };
      const init = { method: 'POST', headers, body: JSON.stringify(body) };
      const response = await fetch(`${url}/v3/${path}`, init);
      return `${response.status} ${await response.text()}`;
    };
    const asRoot = async (password: string, path: string, body: object) => {
      const login = await post('auth/authenticate', { name: 'root', password });
      const token = /"token":"(.*?)"/.exec(login)?.[1];
      return token === undefined ? login : post(path, body, token);
    };
    const close = () => member.close();
    return { close, addresses, address, url, dataDir, log, serving, post, asRoot };
  };
}

t.test('founders admit no stranger before or after their quorum', async (t) => {
  const start = await plan(t, 4);
  // All found the cluster, without authentication. The first then runs without a quorum.
  const founders = await Promise.all([0, 1, 2].map((index) => start(index, undefined, 3)));
  await Promise.all(founders.map((each) => each.close()));
  const first = await start(0, 'pw', 3);
  t.match(await first.post('kv/range', { ...KEY, serializable: true }), /^503/);
  const options = { insecurePlaintext: true, requestTimeoutMs: 300 };
  await using client = connectStore({ ...options, endpoints: [new URL(first.url).host] });
  await t.rejects(client.get('k', { serializable: true }));
  await using atPeerPort = connectStore({ ...options, endpoints: [first.address] });
  // The client retries this rejection, so its deadline can pass while it awaits a response.
  const remove = (triesLeft: number): Promise<unknown> =>
    atPeerPort.memberRemove('00000000000000ee').catch((error: unknown) => {
      const { code } = error as { code: string };
      if (triesLeft === 0 || !/STORE_(TIMEOUT|UNREACHABLE)/.test(code)) throw error;
      return remove(triesLeft - 1);
    });
  await t.rejects(remove(20), /not enabled yet/, 'the peer port rejects a member change');
  const { clusterId, memberId } = requireMemberFile(join(first.dataDir, 'keelson'));
  const hello = encodeHello({
    versionMin: 1,
    versionMax: 1,
    release: RELEASE_NUMBER,
    clusterId,
    memberId: '00000000000000ee',
    expectedPeerId: memberId,
    logId: '00000000000000aa',
    incarnation: 1,
    storeSchema: HELLO_SCHEMA,
    address: first.addresses[3]!,
  });
  const refusal = await new Promise((resolve) => {
    const link = new WsNetwork({ security: { kind: 'plaintext' } }).dial(first.address, 'raft', {
      onOpen: () => link.send(hello),
      onFrame: resolve,
      onClose: resolve,
    });
  });
  t.match(refusal, { code: CLOSE_CODES.certificate });

  const all = [first, ...(await Promise.all([start(1, 'pw', 3), start(2, 'pw', 3)]))];
  for (const member of all) {
    await member.serving;
    t.match(await member.post('kv/put', KEY), /user name is empty/);
    t.match(await member.asRoot('pw', 'kv/put', KEY), /^200/);
  }
});

t.test('it closes an open store, lets a member join, and keeps a changed password', async (t) => {
  const start = await plan(t, 2);
  const open = await start(0, undefined, 1);
  await open.serving;
  await open.post('kv/put', KEY);
  await open.post('auth/user/add', { name: 'root', password: 'other' });
  await open.close();

  const closed = await start(0, 'pw', 1);
  await closed.serving;
  t.match(closed.log.join(), /replaced root's password.*enabled authentication/);
  t.match(await closed.asRoot('other', 'kv/range', KEY), /authentication failed/);
  t.match(await closed.asRoot('pw', 'kv/range', KEY), /"count":"1"/);
  await closed.asRoot('pw', 'auth/user/changepw', { name: 'root', password: 'new' });
  await closed.close();

  const again = await start(0, 'pw', 1);
  await again.serving;
  t.notMatch(again.log.join(), 'ETCD_ROOT_PASSWORD');
  const added = { peerURLs: [`http://${again.addresses[1]!}`] };
  t.match(await again.asRoot('new', 'cluster/member/add', added), /^200/);
  const joiner = await start(1, 'new', 2, true);
  await joiner.serving;
  t.match(await joiner.asRoot('new', 'auth/disable', {}), /^200/);
  t.match(await again.post('kv/range', KEY), /"count":"1"/, 'root may still disable it');
});

t.test('a metrics port is live, but not ready, while authentication is awaited', async (t) => {
  const url = `http://${(await planMembers(1))[0]!.address}`;
  const dataDir = join(root, 'awaiting');
  const anyPort = ['http://127.0.0.1:0'];
  const hasQuorum: PromiseWithResolvers<void> = Promise.withResolvers();
  const info = (message: string) => {
    if (message === 'serving clients') hasQuorum.resolve();
  };
  const member = await startEtcdMember(
    {
      bootstrap: { dataDir, initialAdvertisePeerUrls: url, isExisting: false, discovery: [] },
      ports: { peer: { listenUrls: [url] }, client: { listenUrls: anyPort }, metricsUrls: anyPort },
      // Without a password, the wait never ends.
      tuning: { raft: RAFT_PROFILES.default, awaitsAuthentication: true },
    },
    { clock: new RealClock(), random: systemRandom().random, logger: { ...nullLogger, info } },
  );
  t.teardown(() => member.close());
  await hasQuorum.promise;
  for (const [path, status] of Object.entries({ livez: 200, readyz: 503, health: 503 })) {
    t.equal((await fetch(`http://${member.metrics}/${path}`)).status, status, path);
  }
});

t.test('a final newline is dropped, unless the stored password has it', async (t) => {
  for (const stored of ['pw', 'pw\n']) {
    const start = await plan(t, 2);
    if (stored !== 'pw') {
      const open = await start(0, undefined, 1);
      await open.serving;
      await open.post('auth/user/add', { name: 'root', password: stored });
      await open.close();
    }
    const first = await start(0, 'pw\n', 1);
    await first.serving;
    const other = stored === 'pw' ? 'pw\n' : 'pw';
    const expected = stored === 'pw' ? /^200/ : /authentication failed/;
    t.match(
      await first.asRoot(other, 'kv/put', KEY),
      expected,
      'a client may have the same secret',
    );
    const added = { peerURLs: [`http://${first.addresses[1]!}`] };
    t.match(await first.asRoot(stored, 'cluster/member/add', added), /^200/);
    const joiner = await start(1, 'pw\n', 2, true);
    await joiner.serving;
    t.match(await joiner.asRoot(stored, 'kv/put', KEY), /^200/, 'a member joins with it');
  }
});
