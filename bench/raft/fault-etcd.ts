/** Three etcd members with the defaults of the installed version, asked through etcdctl. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { EtcdClient } from '../clients/etcd-client';
import { startEtcdMembers } from '../harness/etcd-cluster';
import type { FaultCluster, FaultMember } from './fault-cluster';
import { waitFor } from '../../cluster-test/harness/processes';

const run = promisify(execFile);

interface Member extends FaultMember {
  readonly url: string;
  readonly client: EtcdClient;
}

interface MemberStatus {
  readonly memberId: string;
  readonly leaderId: string;
  readonly term: number;
  readonly appliedIndex: number;
}

/** Starts a cluster and waits until it answers. */
export async function startFaultEtcd(version: string): Promise<FaultCluster> {
  const started = await startEtcdMembers();
  const members = started.map(({ name, url, process }): Member => {
    const client = new EtcdClient([url], 2);
    return { name, url, client, process, put: (key, value) => client.put(key, value) };
  });
  let next = 0;
  const put = async (key: Uint8Array, value: Uint8Array): Promise<void> => {
    const member = members[next++ % members.length] as Member;
    await member.put(key, value);
  };
  await waitFor('etcd answers', () => put(Buffer.from('ready'), Buffer.from('1')));
  return {
    name: `etcd ${version}, defaults`,
    members,
    put,
    leader: async () => {
      const { member, status } = await leaderOf(members);
      return { member, term: status.term };
    },
    appliedIndex: async (member) => (await statusOf(member as Member)).appliedIndex,
    transfer: async () => {
      const { member, status } = await leaderOf(members);
      const target = members.find((other) => other !== member) as Member;
      const { memberId } = await statusOf(target);
      const hex = BigInt(memberId).toString(16);
      await run('etcdctl', ['--endpoints', member.url, 'move-leader', hex], environment());
      if (status.memberId === memberId) throw new Error('The target led already');
    },
    close: async () => {
      for (const { client } of members) client.close();
      await Promise.all(started.map((member) => member.close()));
    },
  };
}

async function leaderOf(
  members: readonly Member[],
): Promise<{ member: Member; status: MemberStatus }> {
  for (const member of members) {
    try {
      const status = await statusOf(member);
      if (status.memberId === status.leaderId) return { member, status };
    } catch {
      // Not running, or not ready: another one may lead.
    }
  }
  throw new Error('No member leads');
}

/** Ids are 64 bits wide, so they are cut out of the text: JSON.parse would round them. */
async function statusOf(member: Member): Promise<MemberStatus> {
  const flags = ['--endpoints', member.url, '--command-timeout', '1s'];
  const { stdout } = await run(
    'etcdctl',
    [...flags, 'endpoint', 'status', '-w', 'json'],
    environment(),
  );
  const number = (name: string): string => new RegExp(`"${name}":(\\d+)`).exec(stdout)?.[1] ?? '0';
  return {
    memberId: number('member_id'),
    leaderId: number('leader'),
    term: Number(number('raftTerm')),
    appliedIndex: Number(number('raftAppliedIndex')),
  };
}

function environment(): { readonly env: NodeJS.ProcessEnv } {
  return { env: { ...process.env, ETCDCTL_API: '3' } };
}
