/** Behind the real HAProxy and nginx, a cluster of keelson behaves as one of etcd does. */
import { deepStrictEqual } from 'node:assert';
import { execFile, spawn } from 'node:child_process';
import { promisify } from 'node:util';
import t, { type Test } from 'tap';
import { waitFor } from '../../../fault-injection/harness/processes';
import { planEtcdCluster, startMember, type EtcdProcess } from '../../../launch/etcd-process';
import { missingPrograms } from '../../../launch/programs';
import { KEELSON_ETCD } from './members';
import { startProxies, type Front, type Proxies } from './proxies';

t.setTimeout(600_000);

const base64 = (text: string): string => Buffer.from(text).toString('base64');

async function post(address: string, path: string, request: object): Promise<Response> {
  const body = JSON.stringify(request);
  const response = await fetch(`http://${address}/v3/${path}`, { method: 'POST', body });
  if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`);
  return response;
}

/** Writes a key, and reads it from a watch that stays open, which a buffering proxy would stall. */
const ROUND_TRIPS = {
  async grpc(address: string, key: string): Promise<string> {
    const endpoints = `--endpoints=${address}`;
    await promisify(execFile)('etcdctl', [endpoints, '--command-timeout=30s', 'put', key, 'v']);
    const watch = spawn('etcdctl', [endpoints, 'watch', '--rev=1', key]);
    try {
      return await readUntil(watch.stdout, `${key}\nv\n`);
    } finally {
      watch.kill();
    }
  },
  async json(address: string, key: string): Promise<string> {
    await (await post(address, 'kv/put', { key: base64(key), value: base64('v') })).text();
    const create = { create_request: { key: base64(key), start_revision: 1 } };
    const { body } = await post(address, 'watch', create);
    return readUntil(body as AsyncIterable<Uint8Array>, '"events"');
  },
};

async function readUntil(pieces: AsyncIterable<Uint8Array>, wanted: string): Promise<string> {
  let text = '';
  for await (const piece of pieces) {
    text += Buffer.from(piece).toString();
    if (text.includes(wanted)) break;
  }
  return text;
}

async function useEach(t: Test, fronts: readonly Front[], phase: string): Promise<void> {
  for (const { name, address, protocols } of fronts) {
    for (const protocol of protocols) {
      const key = `${phase}, ${name}, ${protocol}`;
      const seen = await ROUND_TRIPS[protocol](address, key);
      t.match(seen, protocol === 'grpc' ? `PUT\n${key}` : base64(key), key);
    }
  }
}

/** The checks of `/health` need a leader, and the others only a running member. */
async function checksShow(proxies: Proxies, running: readonly EtcdProcess[]): Promise<void> {
  const names = running.map(({ name }) => name);
  await waitFor(`the checks show ${names.join()}`, async () => {
    for (const [check, passing] of Object.entries(await proxies.passing())) {
      const expected = check.startsWith('health') && names.length < 2 ? [] : names;
      deepStrictEqual({ check, passing }, { check, passing: expected });
    }
  });
}

async function leaderOf(members: readonly EtcdProcess[]): Promise<EtcdProcess> {
  for (const member of members) {
    const metrics = await (await fetch(`${member.healthUrl}/metrics`)).text();
    if (metrics.includes('\netcd_server_is_leader 1')) return member;
  }
  throw new Error('No member is the leader');
}

const skip = missingPrograms('haproxy', 'nginx', 'etcd', 'etcdctl');
for (const [name, program] of Object.entries({
  keelson: KEELSON_ETCD,
  etcd: { command: 'etcd' },
})) {
  t.test(
    `${name} behind proxies: whole, after a failover, without a quorum`,
    { skip },
    async (t) => {
      const plan = await planEtcdCluster(3);
      const members = await Promise.all(
        plan.map(({ healthUrl }, index) =>
          startMember(plan, index, { ...program, flags: [`--listen-metrics-urls=${healthUrl}`] }),
        ),
      );
      t.teardown(() => Promise.all(members.map((member) => member.close())));
      const proxies = await startProxies(plan);
      t.teardown(() => proxies.close());
      await t.resolves(checksShow(proxies, members), 'every check passes');
      await useEach(t, proxies.fronts, 'whole');

      const leader = await leaderOf(members);
      const others = members.filter((member) => member !== leader);
      await leader.process.kill();
      await waitFor('a new leader', () => leaderOf(others));
      await t.resolves(checksShow(proxies, others), 'every check notices the dead leader');
      await useEach(t, proxies.fronts, 'failover');

      await others[0]?.process.kill();
      await t.resolves(
        checksShow(proxies, others.slice(1)),
        'only /health notices the lost quorum',
      );

      for (const member of [leader, others[0]]) member?.process.start();
      await t.resolves(checksShow(proxies, members), 'every member comes back');
      await useEach(t, proxies.fronts, 'recovered');
    },
  );
}
