/** `keelson status`: one row a member, asked of each member itself. */
import { humanDuration } from '../../../apiserver/machinery/time';
import { CommandError } from '../../../base/failure';
import { RealClock } from '../../../base/node';
import { releaseName } from '../../../base/releases';
import { clusterStatus, foundingConflicts, isServed } from '../../../admin/status';
import { rejectSuccessor, runningClusterId } from '../../../admin/successor';
import type { BackupStatus } from '../../../backup/schedule/status';
import { objectProblems } from '../../../admin/api/undecodable';
import { stoppedClusterError } from '../../../setup/data-dir/stopped';
import type { StoreOptions } from '../../../setup/settings/options';
import type { Alarm, Alarms, MemberFormat } from '../../../store';
import { membersWithoutAuthentication } from '../../../store/member-authentication';
import { TWO_FOUNDINGS_REMEDY } from '../../../store/founding';
import type { EndpointStatus } from '../../../store/wire';
import { print, printJson, printTable } from '../../output/print';
import { undecodableLines } from '../../output/undecodable';
import { removeCopyOnSignal } from '../exit-on-signal';

export interface StatusFlags extends StoreOptions {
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
  /** The entries that some member knows to be committed, and this one has not applied. */
  readonly lag: number | null;
  /** The release that it runs, such as `0.11`. Null for etcd. */
  readonly release: string | null;
  /** The alarms of the whole cluster, as this member knows them. */
  readonly alarms: Alarms;
  /** Under the `noSpace` alarm, if this member's index lacks memory. */
  readonly indexCause?: string;
  /** When its damaged state was last replaced by another member's; ISO 8601, null for never. */
  readonly rebuilt: string | null;
  /** Null for etcd, and during a rebuild. */
  readonly format: MemberFormat | null;
  /**
   * The time since which `keelson undelete` can read every change on it, in ISO 8601, or `all`.
   * Null for etcd, and during a rebuild.
   */
  readonly undeleteFrom: string | null;
  /** The scheduled backups of its `keelson up` or `keelson serve`; null without any. */
  readonly backups: BackupStatus | null;
  /** The members of the cluster that are not known to have `auth enable`; absent if none. */
  readonly withoutAuthentication?: readonly string[];
  /** Why it cannot be reached. */
  readonly reason?: string;
}

/** A member that has only just started reports none either. */
const NO_BACKUPS = 'none reported, unlike the others. Check that it runs with --backup-dir';

const COLUMNS = [
  'name',
  'role',
  'term',
  'commitIndex',
  'appliedIndex',
  'revision',
  'databaseBytes',
  'address',
  'lag',
  'release',
] as const satisfies readonly (keyof StatusRow)[];

/** Asks every member and prints what it says, or why it says nothing. */
export async function runStatus(flags: StatusFlags): Promise<void> {
  removeCopyOnSignal(flags);
  const { storage, responses, members, backups } = await clusterStatus(flags);
  const names = new Map(members.map((member) => [member.address, member.name]));
  const lacking = membersWithoutAuthentication(
    responses.flatMap((each) => (each.reachable ? [each.status] : [])),
  );
  const rows = responses.map((response) => ({
    ...statusRow(response, names.get(response.address) ?? '?'),
    lag: lagOf(response, responses),
    backups: backups.get(response.address) ?? null,
    ...(lacking.length > 0 && { withoutAuthentication: lacking }),
  }));
  const lost = rows.filter((row) => row.reason !== undefined);
  if (flags.output === 'json') {
    printJson(rows);
  } else {
    if (storage === 'etcd') print('Storage is an external etcd. Its members:');
    printTable(COLUMNS, rows);
    for (const { name, rebuilt } of rows) {
      if (rebuilt === null) continue;
      print(`${name} had corrupt state and was rebuilt from a peer at ${rebuilt}`);
    }
    for (const { name, address, reason = '' } of lost) {
      print(`${name} (${address}) is unreachable: ${reason}`);
    }
    for (const line of [...formatLines(rows), ...backupLines(rows, new RealClock().wallMs())])
      print(line);
    for (const line of [...undeleteLines(responses), ...alarmLines(responses)]) print(line);
    for (const line of authenticationLines(lacking)) print(line);
    if (flags.endpoints === undefined && storage !== 'member' && isServed(responses)) {
      await printObjectProblems(flags.dataDir, storage === 'etcd');
    }
  }
  if (flags.endpoints === undefined && storage === 'keelson') {
    rejectSuccessor(flags.dataDir, runningClusterId(responses));
  }
  const conflicts = foundingConflicts(responses);
  if (conflicts.length > 0) {
    const lines = conflicts.map((each) => `\n  ${each}`).join('');
    throw new CommandError(`The members are not one cluster:${lines}\n${TWO_FOUNDINGS_REMEDY}.`);
  }
  const command = storage === 'member' ? '`keelson etcd`' : '`keelson up` or `keelson serve`';
  if (lost.length === rows.length) {
    if (lost.some(({ reason }) => reason === 'refused')) {
      throw new CommandError(
        'No member serves yet. One that has refused is running, but still starts, or waits for ' +
          'the other founders. Its log has the reason.',
      );
    }
    throw (
      (storage === 'member' ? undefined : stoppedClusterError(flags)) ??
      new CommandError(`No member is reachable. Is ${command} running?`)
    );
  }
  if (!isServed(responses)) {
    throw new CommandError(
      `No leader, and ${lost.length} of ${rows.length} members are unreachable: the cluster ` +
        `has lost quorum or is holding an election. Is ${command} running?`,
    );
  }
}

async function printObjectProblems(dataDir: string, isEtcd: boolean): Promise<void> {
  const { failures, keyWarnings } = await objectProblems(dataDir);
  for (const line of undecodableLines(failures, { dataDir, isEtcd })) print(line);
  for (const warning of keyWarnings) print(`WARNING: ${warning}`);
}

/** How many entries a member has yet to apply, of those that any member knows to be committed. */
export function lagOf(member: EndpointStatus, all: readonly EndpointStatus[]): number | null {
  if (!member.reachable) return null;
  const commits = all.map((each) => (each.reachable ? each.status.commitIndex : 0));
  return Math.max(0, Math.max(...commits) - member.status.appliedIndex);
}

/** The storage format of each member that reports one. */
export function formatLines(
  rows: readonly Pick<StatusRow, 'name' | 'format'>[],
): readonly string[] {
  return groupedLines('Format', rows, ({ format }) => format && describeFormat(format));
}

function describeFormat({ version, oldestRelease }: MemberFormat): string {
  return `${version}; opens with keelson ${oldestRelease} or newer`;
}

/** How far back `keelson undelete` reaches, on the member that it would ask: one with a leader. */
export function undeleteLines(responses: readonly EndpointStatus[]): readonly string[] {
  const times = responses
    .flatMap((each) => (each.reachable && each.status.leaderId !== undefined ? each.status : []))
    .flatMap(({ undeleteFromMs }) =>
      undeleteFromMs === undefined ? [] : reachText(undeleteFromMs),
    )
    .sort();
  if (times.includes('all')) return ['Undelete reaches back to the first write'];
  return times.slice(0, 1).map((time) => `Undelete reaches back to ${time}`);
}

/** The state of each backup schedule. The replicas of one `keelson up` share theirs. */
export function backupLines(
  rows: readonly Pick<StatusRow, 'name' | 'backups' | 'reason'>[],
  nowMs: number,
): readonly string[] {
  if (rows.every(({ backups }) => backups === null)) return [];
  const responding = rows.filter(({ reason }) => reason === undefined);
  return groupedLines('Backups', responding, ({ backups }) =>
    backups === null ? NO_BACKUPS : describeBackups(backups, nowMs),
  );
}

/** One line for all members that have the same state. */
function groupedLines<Row extends { readonly name: string }>(
  subject: string,
  rows: readonly Row[],
  stateOf: (row: Row) => string | null,
): readonly string[] {
  const namesByState = new Map<string, readonly string[]>();
  for (const row of rows) {
    const state = stateOf(row);
    if (state !== null) namesByState.set(state, [...(namesByState.get(state) ?? []), row.name]);
  }
  return [...namesByState].map(([state, names]) => `${subject} of ${names.join(', ')}: ${state}`);
}

function describeBackups({ directory, latest, failure }: BackupStatus, nowMs: number): string {
  // The machine's clock may be ahead of this one.
  const age = latest && humanDuration(Math.max(0, nowMs - Date.parse(latest.time)));
  const newest =
    latest === null ? `none yet in ${directory}` : `latest is ${latest.file}, ${age} old`;
  return failure === null ? newest : `FAILED at ${failure.time}: ${failure.message}; ${newest}`;
}

function authenticationLines(names: readonly string[]): readonly string[] {
  return names.map(
    (name) =>
      `WARNING: ${name} is not known to have "auth enable" yet. If it runs, but is cut off ` +
      'from its peers, it serves serializable reads to anyone',
  );
}

/** A sentence for each alarm, whichever members know of it. */
export function alarmLines(responses: readonly EndpointStatus[]): readonly string[] {
  const statuses = responses.flatMap((each) => (each.reachable ? [each.status] : []));
  const lineOf = ({ kind, memberId }: Alarm): string => {
    if (kind === 'corrupt' && responses.length === 1) {
      return 'ALARM: CORRUPT: an integrity check failed; writes are rejected. See the replica log';
    }
    if (kind === 'corrupt') {
      return (
        'ALARM: CORRUPT: state hashes differ between replicas; writes are rejected until a ' +
        'majority agrees'
      );
    }
    const { name = memberId, indexCause } = statuses.find((it) => it.memberId === memberId) ?? {};
    if (indexCause !== undefined) {
      return (
        `ALARM: NOSPACE: ${name} is short of memory: ${indexCause}; delete keys ` +
        '(see keelson du), revoke leases, or give it more memory'
      );
    }
    return `ALARM: NOSPACE: ${name} exceeded its quota; delete data (see keelson du), or raise --quota-bytes`;
  };
  return [...new Set(statuses.flatMap(({ alarms }) => alarms.map(lineOf)))];
}

function statusRow(response: EndpointStatus, name: string): Omit<StatusRow, 'backups' | 'lag'> {
  if (!response.reachable) {
    return {
      name,
      role: 'unreachable',
      term: null,
      commitIndex: null,
      appliedIndex: null,
      revision: null,
      databaseBytes: null,
      address: response.address,
      release: null,
      alarms: [],
      rebuilt: null,
      format: null,
      undeleteFrom: null,
      reason: response.reason,
    };
  }
  const { role, term, commitIndex, appliedIndex, revision, databaseBytes } = response.status;
  const { rebuiltMs, undeleteFromMs, indexCause, format = null } = response.status;
  return {
    name: response.status.name,
    role,
    term,
    commitIndex,
    appliedIndex,
    revision,
    databaseBytes,
    address: response.address,
    release: response.release === undefined ? null : releaseName(response.release),
    alarms: response.status.alarms,
    ...(indexCause !== undefined && { indexCause }),
    rebuilt: rebuiltMs === 0 ? null : new Date(rebuiltMs).toISOString(),
    format,
    undeleteFrom: undeleteFromMs === undefined ? null : reachText(undeleteFromMs),
  };
}

function reachText(fromMs: number): string {
  return fromMs === 0 ? 'all' : new Date(fromMs).toISOString();
}
