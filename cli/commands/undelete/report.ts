/** What `keelson undelete` shows: keys and counts, never values. */
import { plainKey, showBytes } from '../../../base/encoding/key-text';
import { renderTable } from '../../../base/table';
import type { Result } from '../../../admin/undelete/apply';
import { describeDelete, type KnownDelete } from '../../../admin/undelete/large-deletes';
import type { Listed, Missing } from '../../../admin/undelete/listing';
import type { Verdict } from '../../../admin/undelete/plan';

export type Group = Verdict | Result | 'deletedAgain';

/** The size and the first keys of each group. Here, a key is an id with a character per byte. */
export type Groups = Partial<Record<Group, { count: number; readonly keys: string[] }>>;

/** What may not be counted as missing, because it happened before the store's oldest revision. */
export interface Beyond {
  readonly oldestRevision: number;
  readonly compacted: readonly KnownDelete[];
}

const TITLES: Readonly<Record<Group, string>> = {
  create: 'To create',
  overwrite: 'To overwrite',
  restored: 'Restored',
  same: 'Already there',
  exists: 'Skipped, exists with another value (see --overwrite)',
  updated: 'Skipped, was never deleted, and has a later value (--revision gives older values)',
  held: 'Skipped, is being deleted, and a finalizer holds it (see --overwrite)',
  rewritten: 'Skipped, had a later value when it was last deleted (--revision gives older values)',
  leaseGone: 'Skipped, lease is gone (see --without-lease)',
  leaseNamed:
    'Skipped, named after its lease, as in an election (if it is none, see --lease-named)',
  lock: 'Skipped, part of a lock or an election',
  terminating: 'Skipped, has a deletionTimestamp (try an earlier --revision or --backup)',
  inTerminating: 'Skipped, its namespace is terminating (wait, and then use --namespace)',
  keyUnknown: 'Skipped, the API servers may be unable to decrypt it (see --encryption-key)',
  versionGone: 'Skipped, stored in a version that its CRD no longer has',
  addressTaken: "Skipped, another Service has the Service's cluster IP or node port",
  newer: 'Skipped, created only within these revisions',
  changed: 'Skipped, changed since the plan',
  tooLarge: "Failed, over the member's --max-request-bytes",
  forbidden: 'Failed, permission denied for the key, or for another key of its lease',
  overtaken: 'Written, but another client had just deleted a later value',
  leaseReplaced: 'Written, but another lease has just taken the ID of its lease',
  deletedAgain: 'Deleted again while this command ran',
  older: 'Older than the value that it had when it was last deleted',
  leased: 'Attached to their lease again, so they expire with it',
  late: 'Changed while its namespace or CRD terminated, and the earlier version is compacted',
  service: 'Services, which keep their cluster IP and node ports',
  encrypted: 'Encrypted, so not checked for owners or a deletionTimestamp',
  ownerElsewhere: 'Owner not seen in this plan, so deleted again unless the owner exists',
  ownerGone: 'Owner is gone, so deleted again (restore the owner first)',
};

const bytesOf = (id: string): Buffer => Buffer.from(id, 'latin1');

export function groupLines(groups: Groups): string[] {
  return Object.entries(TITLES).flatMap(([name, title]) => {
    const { count = 0, keys = [] } = groups[name as Group] ?? {};
    const more = count > keys.length ? [`and ${count - keys.length} more (see --show)`] : [];
    const shown = keys.map((id) => showBytes(bytesOf(id)));
    const listed = name === 'restored' || name === 'same' ? [] : [...shown, ...more];
    return count === 0 ? [] : [`${title}: ${keyCount(count)}`, ...listed.map((it) => `  ${it}`)];
  });
}

function rowLines(rows: readonly Listed[]): string[] {
  if (rows.length === 0) return [];
  const cells = rows.map((row) => [
    row.flags,
    keyCount(row.keys),
    timeText(row),
    row.sender === undefined ? '' : `by ${row.sender}`,
    sampleText(row),
  ]);
  const lines = renderTable(cells).trimEnd().split('\n');
  return lines.map((line) => `  ${line}`);
}

/** A row's time, in whole seconds. */
export function timeText({ time }: Listed): string {
  return time?.replace(/\.\d+Z$/, 'Z') ?? 'time unknown';
}

/** A row's first keys. */
export function sampleText({ sample, keys }: Listed): string {
  const shown = sample.map((id) => showBytes(bytesOf(id))).join(' ');
  return keys > sample.length ? `${shown} ...` : shown;
}

export function missingLines(title: string, missing: Missing, beyond: Beyond): string[] {
  const { count, deletions } = missing;
  const rest = count - deletions.reduce((sum, { keys }) => sum + keys, 0);
  const known = beyond.oldestRevision > 1 ? ', as far as is known' : '';
  const how = deletions.length > 0 ? ', which these flags select:' : '';
  const lines = [`${title}${known}: ${keyCount(count)}${how}`, ...rowLines(deletions)];
  if (rest > 0 && deletions.length > 0) lines.push(`  and ${rest} more (see --show)`);
  if (beyond.oldestRevision <= 1) return lines;
  return [
    ...lines,
    `Other keys may have been deleted before revision ${beyond.oldestRevision}, where the ` +
      "store's history starts.",
    ...beyond.compacted.map((each) => `  ${describeDelete(each)}`),
  ];
}

/** The groups for JSON, with their keys as text. */
export function plainGroups(groups: Groups): Groups {
  const entries = Object.entries(groups).map(([name, { count, keys }]) => [
    name,
    { count, keys: keys.map(plainId) },
  ]);
  return Object.fromEntries(entries) as Groups;
}

/** The rows for JSON, with their keys as text. */
export function plainRows<T extends Listed>(rows: readonly T[]): T[] {
  return rows.map((row) => ({ ...row, sample: row.sample.map(plainId) }));
}

function plainId(id: string): string {
  return plainKey(bytesOf(id));
}

export function keyCount(count: number): string {
  return `${count} ${count === 1 ? 'key' : 'keys'}`;
}
