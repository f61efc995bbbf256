/** What `keelson undelete` shows: keys and counts, never values. */
import { escapeControls } from '../../../base/encoding/escape-controls';
import type { Result } from '../../../runtime/undelete/apply';
import type { Choice, Span } from '../../../runtime/undelete/deletions';
import type { Verdict } from '../../../runtime/undelete/plan';
import { textOf } from '../kv/kv-list';

type Group = Verdict | Result;

/** The size and the first keys of each group. */
export type Groups = Partial<Record<Group, { count: number; readonly keys: string[] }>>;

const TITLES: Readonly<Record<Group, string>> = {
  create: 'To create',
  overwrite: 'To overwrite',
  restored: 'Restored',
  same: 'Already there',
  exists: 'Skipped, exists with another value (see --overwrite)',
  leaseGone: 'Skipped, lease is gone (see --without-lease)',
  lock: 'Skipped, part of a lock or an election',
  terminating: 'Skipped, has a deletionTimestamp (try an earlier --revision or --backup)',
  newer: 'Skipped, created only within these revisions',
  changed: 'Skipped, changed since the plan',
  tooLarge: "Failed, over the member's --max-request-bytes",
  encrypted: 'Encrypted, so not checked for owners or a deletionTimestamp',
  ownerElsewhere: 'Owner not seen in this plan, so deleted again unless the owner exists',
};

/** Returns a function that adds a key to `groups`. */
export function tally(groups: Groups, keysMax: number): (group: Group, key: Uint8Array) => void {
  return (name, key) => {
    if ((groups[name] ??= { count: 0, keys: [] }).count++ < keysMax) {
      groups[name].keys.push(textOf(key));
    }
  };
}

export function groupLines(groups: Groups): string[] {
  return Object.entries(TITLES).flatMap(([name, title]) => {
    const { count = 0, keys = [] } = groups[name as Group] ?? {};
    const more = count > keys.length ? [`and ${count - keys.length} more (see --show)`] : [];
    const listed = name === 'restored' || name === 'same' ? [] : [...keys, ...more];
    const lines = listed.map((line) => `  ${escapeControls(line)}`);
    return count === 0 ? [] : [`${title}: ${keyCount(count)}`, ...lines];
  });
}

export function choiceLines({ chosen, deletions }: Choice, oldest: number): string[] {
  const row = (each: (typeof deletions)[number]): string =>
    `  ${flagOf(each).padEnd(24)} ${keyCount(each.keys)}${each === chosen ? '  <- chosen' : ''}`;
  return [
    `The largest and latest deletions${oldest > 1 ? ` (history before revision ${oldest} is compacted)` : ''}:`,
    ...deletions.map(row),
    'To choose otherwise, pass --deleted, --revision or --backup.\n',
  ];
}

export function flagOf({ from, to }: Span): string {
  return `--deleted ${from}${to > from ? `-${to}` : ''}`;
}

export function keyCount(count: number): string {
  return `${count} ${count === 1 ? 'key' : 'keys'}`;
}
