/** Rolling upgrades with authentication and plaintext peers. */
import { createRequire } from 'node:module';
import t, { type Test } from 'tap';
import { builtPath } from '../../base/node/package-info';
import * as current from '../../runtime/store-entry';
import { waitFor } from '../fault-injection/harness/processes';
import { planEtcdCluster, type EtcdMember } from '../launch/etcd-process';
import { Workspace, type ProgramOptions } from '../launch/workspace';
import { releasedCommand, whyUnavailable } from './release';

const ROOT = { name: 'root', password: 'root' };
const KEY = { key: 'aw==' };

interface Reply {
  readonly token: string;
  readonly header: { readonly member_id: string };
  readonly hash: number;
  readonly members: readonly { readonly isLearner?: boolean }[];
}

async function post({ port }: EtcdMember, path: string, body: object, token?: string) {
  const headers = { connection: 'close', ...(token !== undefined && { authorization: token }) };
  const init = { method: 'POST', headers, body: JSON.stringify(body) };
  const text = await (await fetch(`http://127.0.0.1:${port}/v3/${path}`, init)).text();
  if (text.includes('"error"')) throw new Error(`${path}: ${text}`);
  return JSON.parse(text) as Reply;
}

async function enable(member: EtcdMember): Promise<void> {
  await post(member, 'auth/user/add', ROOT);
  await post(member, 'auth/user/grant', { user: 'root', role: 'root' });
  await post(member, 'auth/enable', {});
}

type Extra = ProgramOptions & { readonly flags?: readonly string[] };

async function plan(t: Test, count: number) {
  const workspace = new Workspace('access');
  t.teardown(() => workspace.close());
  const members = await planEtcdCluster(count);
  const run = (command: string, member: EtcdMember, cluster = members, extra: Extra = {}) => {
    const { name, port, peerUrl } = member;
    return workspace.run(
      process.execPath,
      [
        command,
        'etcd',
        `--name=${name}`,
        `--data-dir=${name}`,
        '--auth-token-ttl=900',
        `--initial-cluster=${cluster.map((each) => `${each.name}=${each.peerUrl}`).join()}`,
        ...['listen', 'advertise'].map((verb) => `--${verb}-client-urls=http://127.0.0.1:${port}`),
        ...['listen', 'initial-advertise'].map((verb) => `--${verb}-peer-urls=${peerUrl}`),
        ...(extra.flags ?? []),
      ],
      extra,
    );
  };
  const start = async (command: string, member: EtcdMember) => {
    const program = run(command, member);
    await program.ready(() => post(member, 'auth/status', {}));
    return program;
  };
  return { members, run, start };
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
    const member = members[0]!;
    const command = builtPath('bin/keelson.ts');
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

for (const release of ['0.4.0', '0.5.0'] as const) {
  t.test(
    `members join during an upgrade from ${release}, and after it only as root`,
    { skip: whyUnavailable(release) },
    async (t) => {
      const released = releasedCommand(release);
      const command = builtPath('bin/keelson.ts');
      const { members, run } = await plan(t, 4);
      const [first, second, third, fourth] = members as [
        EtcdMember,
        EtcdMember,
        EtcdMember,
        EtcdMember,
      ];
      const asRoot = async (member: EtcdMember, path: string, body: object) =>
        post(member, path, body, (await post(member, 'auth/authenticate', ROOT)).token);
      const start = async (program: string, member: EtcdMember, size: number, extra?: Extra) => {
        const started = run(program, member, members.slice(0, size), extra);
        await started.ready(() => asRoot(member, 'kv/put', KEY));
        return started;
      };
      const add = ({ peerUrl }: EtcdMember) =>
        waitFor('it is added', () => asRoot(first, 'cluster/member/add', { peerURLs: [peerUrl] }));
      const flags = ['--initial-cluster-state=existing'];
      const running = [first, second].map((member) => run(released, member, [first, second]));
      await running[0]!.ready(() => post(first, 'kv/put', KEY));
      await enable(first);

      await running[0]!.kill('SIGTERM');
      await start(command, first, 2);
      await add(third);
      // The old release has no way to give a password.
      const joined = await start(released, third, 3, { flags });
      await waitFor('it votes', async () => {
        const list = await asRoot(first, 'cluster/member/list', {});
        if (list.members.some(({ isLearner }) => isLearner)) throw new Error('It is a learner');
      });
      for (const [program, member] of [
        [running[1]!, second],
        [joined, third],
      ] as const) {
        // Members compare their states at every 256th entry.
        const { token } = await post(first, 'auth/authenticate', ROOT);
        for (let i = 0; i < 300; i++) await post(first, 'kv/put', KEY, token);
        await program.kill('SIGTERM');
        await start(command, member, 3);
      }

      await add(fourth);
      const log = new Promise<string>((onExit) => run(command, fourth, members, { flags, onExit }));
      // The program does not keep this process alive.
      const alive = setInterval(() => undefined, 1_000);
      t.match(
        await log.finally(() => clearInterval(alive)),
        /Cannot join the cluster.*--join-user/,
      );
      await start(command, fourth, 4, { flags, env: { ETCD_JOIN_USER: 'root:root' } });
      const hashes = new Set<number>();
      for (const member of members) {
        await asRoot(member, 'kv/range', KEY);
        hashes.add((await asRoot(member, 'maintenance/hashkv', {})).hash);
        t.notMatch(await asRoot(member, 'maintenance/alarm', {}), { alarms: Array });
      }
      t.equal(hashes.size, 1);
    },
  );
}

for (const release of ['0.5.0', '0.6.0'] as const) {
  t.test(
    `a member that has missed a new secret forms a quorum in every mix with ${release}`,
    { skip: whyUnavailable(release) },
    async (t) => {
      const released = releasedCommand(release);
      const command = builtPath('bin/keelson.ts');
      const { members, run } = await plan(t, 3);
      const [first, second, third] = members as [EtcdMember, EtcdMember, EtcdMember];
      const asRoot = async (member: EtcdMember, path: string, body: object) =>
        post(member, path, body, (await post(member, 'auth/authenticate', ROOT)).token);
      let [ahead, other, behind] = members.map((member) => run(released, member));
      await ahead!.ready(() => post(first, 'kv/put', KEY));
      await enable(first);
      for (const [ofAhead, ofBehind] of [
        [released, command],
        [command, released],
      ] as const) {
        await behind!.ready(() => asRoot(third, 'kv/put', KEY));
        await other!.ready(() => asRoot(second, 'kv/put', KEY));
        await behind!.kill('SIGTERM');
        await ahead!.ready(() => asRoot(first, 'kv/put', KEY));
        await asRoot(first, 'auth/disable', {});
        await post(first, 'auth/enable', {});
        for (const program of [ahead!, other!]) await program.kill('SIGTERM');
        [ahead, behind] = [run(ofAhead, first), run(ofBehind, third)];
        await t.resolves(behind.ready(() => asRoot(third, 'kv/put', KEY)));
        other = run(released, second);
      }
    },
  );
}
