/**
 * Goal: members of the last release and of this one admit each other, accept each other's tokens
 * and forwarded calls, send each other snapshots, and keep the same state.
 * Method: `keelson etcd` with authentication, and with plaintext peers, which need a proof.
 */
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { builtPath } from '../../base/node/package-info';
import { connectStore } from '../../runtime/store-entry';
import { waitFor } from '../fault-injection/harness/processes';
import { planEtcdCluster, type EtcdMember } from '../launch/etcd-process';
import { Workspace, type ProgramOptions } from '../launch/workspace';
import { LAST_RELEASE, releasedCommand, whyUnavailable } from './release';

const CURRENT = builtPath('bin/keelson.ts');
const ROOT = { name: 'root', password: 'root' };
const JOIN = ['--initial-cluster-state=existing', '--join-user=root:root'];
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

async function logIn(member: EtcdMember): Promise<string> {
  return (await post(member, 'auth/authenticate', ROOT)).token;
}

async function asRoot(member: EtcdMember, path: string, body: object): Promise<Reply> {
  return post(member, path, body, await logIn(member));
}

/** The members' limits differ, so a retry must not go to another one. */
function connect({ port }: EtcdMember) {
  const login = { user: ROOT.name, password: ROOT.password };
  return connectStore({
    endpoints: [`127.0.0.1:${port}`],
    followMembers: false,
    insecurePlaintext: true,
    ...login,
  });
}

async function expectSameState(t: Test, members: readonly EtcdMember[]): Promise<void> {
  // Members compare their states at every 256th entry.
  const token = await logIn(members[0]!);
  for (let i = 0; i < 300; i++) await post(members[0]!, 'kv/put', KEY, token);
  const hashes = new Set<number>();
  for (const member of members) {
    hashes.add(await hashOf(member));
    await using store = connect(member);
    t.match(await store.status(), { alarms: { length: 0 }, rebuiltMs: 0 }, member.name);
  }
  t.equal(hashes.size, 1);
}

async function hashOf(member: EtcdMember): Promise<number> {
  await asRoot(member, 'kv/range', KEY);
  return (await asRoot(member, 'maintenance/hashkv', {})).hash;
}

/** Writes so much that the log is released, and that a snapshot would consist of files. */
async function fillBeyondLog(member: EtcdMember): Promise<void> {
  await using store = connect(member);
  for (let i = 0; i < 60; i++) await store.put(`large/${i}`, randomBytes(1_000_000));
}

function untilAllVote(member: EtcdMember): Promise<void> {
  return waitFor('all members vote', async () => {
    const list = await asRoot(member, 'cluster/member/list', {});
    if (list.members.some(({ isLearner }) => isLearner)) throw new Error('One is a learner');
  });
}

async function enable(member: EtcdMember): Promise<void> {
  await post(member, 'auth/user/add', ROOT);
  await post(member, 'auth/user/grant', { user: 'root', role: 'root' });
  await post(member, 'auth/enable', {});
}

type Three = [EtcdMember, EtcdMember, EtcdMember];
type Extra = ProgramOptions & { readonly flags?: readonly string[] };

async function plan(t: Test, count: number) {
  const workspace = new Workspace('mixed');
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
        '--retained-log-bytes=0',
        `--initial-cluster=${cluster.map((each) => `${each.name}=${each.peerUrl}`).join()}`,
        ...['listen', 'advertise'].map((verb) => `--${verb}-client-urls=http://127.0.0.1:${port}`),
        ...['listen', 'initial-advertise'].map((verb) => `--${verb}-peer-urls=${peerUrl}`),
        ...(extra.flags ?? []),
      ],
      extra,
    );
  };
  const start = async (command: string, member: EtcdMember, extra?: Extra) => {
    const program = run(command, member, members, extra);
    await program.ready(() => post(member, 'auth/status', {}));
    return program;
  };
  return { members, run, start, workspace };
}

t.setTimeout(900_000);

const skip = whyUnavailable(LAST_RELEASE);

t.test('tokens and forwarded calls work in every mix', { skip }, async (t) => {
  const released = releasedCommand(LAST_RELEASE);
  const { members, start } = await plan(t, 3);
  const running = await Promise.all(members.map((member) => start(released, member)));
  const first = members[0]!;
  await post(first, 'lease/grant', { ID: 7, TTL: 900 });
  await enable(first);
  const earliest = await logIn(first);

  for (const [index, upgraded] of members.entries()) {
    await running[index]!.kill('SIGTERM');
    await start(CURRENT, upgraded);
    const tokens = [earliest, ...(await Promise.all(members.map(logIn)))];
    for (const member of members) {
      for (const token of tokens) await post(member, 'kv/range', KEY, token);
      const renewal = await post(member, 'lease/keepalive', { ID: 7 }, earliest);
      t.match(renewal, { result: { TTL: '900' } }, `${member.name}, with ${index + 1} upgraded`);
      const { header } = await post(member, 'kv/range', KEY, earliest);
      const update = { ID: header.member_id, peerURLs: [member.peerUrl] };
      await post(member, 'cluster/member/update', update, earliest);
    }
  }
});

t.test('the last release applies all that this release writes (S60)', { skip }, async (t) => {
  const released = releasedCommand(LAST_RELEASE);
  const { members, start } = await plan(t, 3);
  const [first, , third] = members as Three;
  const running = await Promise.all(members.map((member) => start(released, member)));
  await enable(first);
  await running[0]!.kill('SIGTERM');
  const limits = ['--max-request-bytes=8000000', '--max-txn-ops=2000'];
  const upgraded = await start(CURRENT, first, { flags: limits });
  await expectSameState(t, members);

  // This member misses the writes, and applies them when it returns.
  await running[2]!.kill('SIGKILL');
  await using store = connect(first);
  const puts = Array.from(
    { length: 2_000 },
    (_, i) => ({ kind: 'put', key: `many/${i}`, value: '' }) as const,
  );
  await store.txn({ success: puts });
  await store.put('large', new Uint8Array(5_000_000));
  await start(released, third);
  await expectSameState(t, members);

  await store.delete({ prefix: 'many/' });
  await store.txn({ success: puts });
  await store.put('many/last', '');
  await store.delete({ prefix: 'many/' });
  await upgraded.kill('SIGKILL');
  await start(CURRENT, first);
  await expectSameState(t, members);
});

async function joinAndRebuild(t: Test, ofFounder: string, ofJoiner: string): Promise<void> {
  const { members, run, workspace } = await plan(t, 2);
  const [first, second] = members as Three;
  await run(ofFounder, first, [first]).ready(() => post(first, 'kv/put', KEY));
  await enable(first);
  await fillBeyondLog(first);
  await asRoot(first, 'cluster/member/add', { peerURLs: [second.peerUrl] });
  const joined = run(ofJoiner, second, members, { flags: JOIN });
  await joined.ready(() => asRoot(second, 'kv/put', KEY));
  await untilAllVote(first);
  await expectSameState(t, members);

  await joined.kill('SIGTERM');
  writeFileSync(join(workspace.directory, second.name, 'keelson/state/CURRENT-STATE'), 'rot');
  await run(ofJoiner, second).ready(() => asRoot(second, 'kv/put', KEY));
  await using store = connect(second);
  t.ok((await store.status()).rebuiltMs > 0);
  t.equal(await hashOf(second), await hashOf(first));
}

t.test('a member joins the last release, and is rebuilt from it', { skip }, (t) =>
  joinAndRebuild(t, releasedCommand(LAST_RELEASE), CURRENT),
);

t.test('a member of the last release joins this one, and is rebuilt from it', { skip }, (t) =>
  joinAndRebuild(t, CURRENT, releasedCommand(LAST_RELEASE)),
);

t.test('a member that has missed a new secret forms a quorum in every mix', { skip }, async (t) => {
  const released = releasedCommand(LAST_RELEASE);
  for (const [ofAhead, ofBehind] of [
    [released, CURRENT],
    [CURRENT, released],
  ] as const) {
    const { members, run, workspace } = await plan(t, 3);
    const [first, second, third] = members as Three;
    const [ahead, other, behind] = members.map((member) => run(released, member));
    await ahead!.ready(() => post(first, 'kv/put', KEY));
    await enable(first);
    await behind!.ready(() => asRoot(third, 'kv/put', KEY));
    await other!.ready(() => asRoot(second, 'kv/put', KEY));
    await behind!.kill('SIGTERM');
    await ahead!.ready(() => asRoot(first, 'kv/put', KEY));
    await asRoot(first, 'auth/disable', {});
    await post(first, 'auth/enable', {});
    for (const program of [ahead!, other!]) await program.kill('SIGTERM');
    run(ofAhead, first);
    await t.resolves(run(ofBehind, third).ready(() => asRoot(third, 'kv/put', KEY)));
    await workspace.close();
  }
});
