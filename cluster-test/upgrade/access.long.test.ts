/** A rolling upgrade from 0.4.0 with authentication and plaintext peers. */
import { createRequire } from 'node:module';
import t, { type Test } from 'tap';
import { builtPath } from '../../base/node/package-info';
import * as current from '../../runtime/store-entry';
import { planEtcdCluster, type EtcdMember } from '../launch/etcd-process';
import { Workspace } from '../launch/workspace';
import { releasedCommand, whyUnavailable } from './release';

const ROOT = { name: 'root', password: 'root' };
const KEY = { key: 'aw==' };

async function post({ port }: EtcdMember, path: string, body: object, token?: string) {
  const headers = { connection: 'close', ...(token !== undefined && { authorization: token }) };
  const init = { method: 'POST', headers, body: JSON.stringify(body) };
  const text = await (await fetch(`http://127.0.0.1:${port}/v3/${path}`, init)).text();
  if (text.includes('"error"')) throw new Error(`${path}: ${text}`);
  return JSON.parse(text) as { token: string; header: { member_id: string } };
}

async function enable(member: EtcdMember): Promise<void> {
  await post(member, 'auth/user/add', ROOT);
  await post(member, 'auth/user/grant', { user: 'root', role: 'root' });
  await post(member, 'auth/enable', {});
}

async function plan(t: Test, count: number) {
  const workspace = new Workspace('access');
  t.teardown(() => workspace.close());
  const members = await planEtcdCluster(count);
  const start = async (command: string, member: EtcdMember) => {
    const { name, port, peerUrl } = member;
    const program = workspace.run(process.execPath, [
      ...[command, 'etcd', `--name=${name}`, `--data-dir=${name}`, '--auth-token-ttl=900'],
      `--initial-cluster=${members.map((each) => `${each.name}=${each.peerUrl}`).join()}`,
      ...['listen', 'advertise'].map((verb) => `--${verb}-client-urls=http://127.0.0.1:${port}`),
      ...['listen', 'initial-advertise'].map((verb) => `--${verb}-peer-urls=${peerUrl}`),
    ]);
    await program.ready(() => post(member, 'auth/status', {}));
    return program;
  };
  return { members, start };
}

t.setTimeout(900_000);

t.test(
  'tokens and forwarded calls work in every mix',
  { skip: whyUnavailable('0.4.0') },
  async (t) => {
    const released = releasedCommand('0.4.0');
    const { members, start } = await plan(t, 3);
    const logIn = async (member: EtcdMember) =>
      (await post(member, 'auth/authenticate', ROOT)).token;
    const running = await Promise.all(members.map((member) => start(released, member)));
    const first = members[0]!;
    await post(first, 'lease/grant', { ID: 7, TTL: 900 });
    await enable(first);
    const unsigned = await logIn(first);

    for (const [index, upgraded] of members.entries()) {
      await running[index]!.kill('SIGTERM');
      await start(builtPath('bin/keelson.ts'), upgraded);
      const tokens = await Promise.all(members.map(logIn));
      for (const member of members) {
        for (const token of tokens) await post(member, 'kv/range', KEY, token);
        if (index < 2) await post(member, 'kv/range', KEY, unsigned);
        const renewal = await post(member, 'lease/keepalive', { ID: 7 }, tokens[0]);
        t.match(renewal, { result: { TTL: '900' } }, `${member.name}, with ${index + 1} upgraded`);
        const { header } = await post(member, 'kv/range', KEY, tokens[0]);
        const update = { ID: header.member_id, peerURLs: [member.peerUrl] };
        await post(member, 'cluster/member/update', update, tokens[0]);
      }
    }
    for (const member of members) {
      await t.rejects(post(member, 'kv/range', KEY, unsigned), /invalid auth token/);
    }
  },
);

t.test(
  'clients log in again when a sole member restarts',
  { skip: whyUnavailable('0.4.0') },
  async (t) => {
    const released = createRequire(releasedCommand('0.4.0'))(
      '../runtime/store-entry',
    ) as typeof current;
    const { members, start } = await plan(t, 1);
    const [member, command] = [members[0]!, builtPath('bin/keelson.ts')];
    let program = await start(command, member);
    await enable(member);
    for (const { connectStore } of [released, current]) {
      await using store = connectStore({
        endpoints: [`127.0.0.1:${member.port}`],
        insecurePlaintext: true,
        user: ROOT.name,
        password: ROOT.password,
      });
      const next = store.watch('after').events()[Symbol.asyncIterator]().next();
      await store.put('before', '');
      await program.kill('SIGKILL');
      program = await start(command, member);
      await store.put('after', '');
      t.match(await next, { done: false });
    }
  },
);
