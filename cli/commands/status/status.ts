/** `keelson status`: one row a member, asked of each member itself. */
import { RealClock, systemRandom } from '../../../base/node';
import type { Alarm, Alarms } from '../../../store';
import { createKvClient, type EndpointStatus } from '../../../store/wire';
import { dataPaths, type ClusterMember } from '../../../runtime/data-dir/data-directory';
import type { EtcdServers } from '../../flags/etcd-flags';
import { CommandError } from '../../../base/failure';
import type { StoreFlags } from '../../flags/flags';
import { openStoreAccess } from '../../../runtime/store-access';
import { renderTable } from '../../../base/table';
import { readUpFile } from '../../../runtime/cluster/up-file';

/** The flags of `keelson status`. */
export interface StatusFlags extends StoreFlags {
  readonly output: 'json' | 'table';
}

/** A row of `keelson status -o json`. The figures of a member that cannot be reached are null. */
export interface StatusRow {
  readonly name: string;
  readonly role: string;
  readonly term: number | null;
  readonly commitIndex: number | null;
  readonly appliedIndex: number | null;
  readonly revision: number | null;
  readonly databaseBytes: number | null;
  readonly address: string;
  /** Of the whole cluster, as this member knows them. */
  readonly alarms: Alarms;
  /** When its damaged state was last replaced by another member's; ISO 8601, null for never. */
  readonly rebuilt: string | null;
  /** Why it cannot be reached. */
  readonly reason?: string;
}

const COLUMNS = [
  'name',
  'role',
  'term',
  'commitIndex',
  'appliedIndex',
  'revision',
  'databaseBytes',
  'address',
] as const satisfies readonly (keyof StatusRow)[];

/** Asks every member and prints what it says, or why it says nothing. */
export async function runStatus(flags: StatusFlags): Promise<void> {
  const etcd =
    flags.endpoints === undefined ? readUpFile(dataPaths(flags.dataDir).up)?.storage : undefined;
  const { answers, members } = etcd === undefined ? await askReplicas(flags) : await askEtcd(etcd);
  const names = new Map(members.map((member) => [member.address, member.name]));
  const rows = answers.map((answer) => statusRow(answer, names.get(answer.address) ?? '?'));
  const lost = rows.filter((row) => row.reason !== undefined);
  if (flags.output === 'json') {
    process.stdout.write(`${JSON.stringify(rows, undefined, 2)}\n`);
  } else {
    if (etcd !== undefined) process.stdout.write('Objects are in an etcd. Its members:\n');
    const cells = rows.map((row) => COLUMNS.map((column) => String(row[column] ?? '-')));
    process.stdout.write(renderTable([[...COLUMNS], ...cells]));
    for (const { name, rebuilt } of rows) {
      if (rebuilt === null) continue;
      process.stdout.write(
        `${name} was damaged, and took a new state from another at ${rebuilt}\n`,
      );
    }
    for (const { name, address, reason = '' } of lost) {
      process.stdout.write(`${name} (${address}) cannot be reached: ${reason}\n`);
    }
    for (const line of alarmLines(answers)) process.stdout.write(`${line}\n`);
  }
  if (!isServed(answers)) {
    throw new CommandError(
      `No member leads, and ${lost.length} of ${rows.length} cannot be reached: the store serves ` +
        'nothing. Is `keelson up` running?',
    );
  }
}

/**
 * Whether a member knows a leader: one without a majority steps down, and the others forget it.
 * Counting who answers would need to know who of those that do not has a vote.
 */
export function isServed(answers: readonly EndpointStatus[]): boolean {
  return answers.some((each) => each.reachable && each.status.leaderId !== undefined);
}

/** What the members said, and their names as far as they are known here. */
interface Asked {
  readonly answers: readonly EndpointStatus[];
  readonly members: readonly ClusterMember[];
}

async function askReplicas(flags: StatusFlags): Promise<Asked> {
  const { network, endpoints, members } = openStoreAccess(flags);
  const clock = new RealClock();
  const client = createKvClient({ network, clock, random: systemRandom().random, endpoints });
  const answers = await client.endpointStatus();
  client.close();
  return { answers, members };
}

async function askEtcd(servers: EtcdServers): Promise<Asked> {
  const { etcdStatus } =
    require('../../../runtime/etcd/status') as typeof import('../../../runtime/etcd/status');
  return { answers: await etcdStatus(servers), members: [] };
}

/** A sentence for each alarm, whichever members know of it. */
export function alarmLines(answers: readonly EndpointStatus[]): readonly string[] {
  const statuses = answers.flatMap((each) => (each.reachable ? [each.status] : []));
  const lineOf = ({ kind, memberId }: Alarm): string => {
    if (kind === 'corrupt') {
      return 'ALARM: the replicas disagree about the state: writes are refused until a majority agrees';
    }
    const name = statuses.find((status) => status.memberId === memberId)?.name ?? memberId;
    return `ALARM: ${name} is over its quota: delete something, then run keelson kv compact`;
  };
  return [...new Set(statuses.flatMap(({ alarms }) => alarms.map(lineOf)))];
}

function statusRow(answer: EndpointStatus, name: string): StatusRow {
  if (!answer.reachable) {
    return {
      name,
      role: 'unreachable',
      term: null,
      commitIndex: null,
      appliedIndex: null,
      revision: null,
      databaseBytes: null,
      address: answer.address,
      alarms: [],
      rebuilt: null,
      reason: answer.reason,
    };
  }
  const { role, term, commitIndex, appliedIndex, revision, databaseBytes } = answer.status;
  const { rebuiltMs } = answer.status;
  return {
    name: answer.status.name,
    role,
    term,
    commitIndex,
    appliedIndex,
    revision,
    databaseBytes,
    address: answer.address,
    alarms: answer.status.alarms,
    rebuilt: rebuiltMs === 0 ? null : new Date(rebuiltMs).toISOString(),
  };
}
