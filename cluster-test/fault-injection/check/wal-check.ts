/**
 * Checks that the WALs of cleanly stopped members hold the acknowledged writes.
 *
 * One member may lag, so it must hold only those that it has applied. Every write must be on a
 * quorum. A WAL need not hold what its member has released or received in a snapshot.
 */
import type { Breach } from './verdict';

/** One change of an acknowledged write. */
export interface Acknowledged {
  readonly revision: number;
  readonly key: string;
  /** Empty for a delete. */
  readonly value: string;
}

/** What a stopped member's WAL holds. */
export interface WalContent {
  readonly member: string;
  /** The index before its first entry. */
  readonly baseIndex: number;
  /** The `changeId` of each change in its entries. */
  readonly changes: ReadonlySet<string>;
}

/** A position that a member has reported. */
export interface Position {
  readonly name: string;
  readonly appliedIndex: number;
  readonly revision: number;
}

/** What clients and the observer have seen so far. */
export interface Evidence {
  readonly acknowledged: readonly Acknowledged[];
  readonly positions: readonly Position[];
}

/** The result of a check. */
export interface WalVerdict {
  /** How many changes had to be in a WAL. */
  readonly required: number;
  readonly breaches: readonly Breach[];
}

/** Identifies a change. Values are unique, apart from the empty one of a delete. */
export function changeId(key: string, value: string): string {
  return `${key}\n${value}`;
}

/** Checks one member against the highest revision that it has reported. */
export function checkMemberWal(wal: WalContent, { acknowledged, positions }: Evidence): WalVerdict {
  const released = releasedRevision(wal, positions);
  const applied = positions.reduce(
    (most, { name, revision }) => (name === wal.member ? Math.max(most, revision) : most),
    0,
  );
  const required = acknowledged.filter(
    ({ revision }) => released < revision && revision <= applied,
  );
  const missing = required.filter(({ key, value }) => !wal.changes.has(changeId(key, value)));
  return verdictOf(
    required,
    missing,
    `the WAL of ${wal.member}, which applied revision ${applied}`,
  );
}

/** Checks that each write is in `quorum` of the WALs, which must be those of all voters. */
export function checkQuorumWals(
  wals: readonly WalContent[],
  quorum: number,
  { acknowledged, positions }: Evidence,
): WalVerdict {
  const members = wals.map((wal) => ({ ...wal, released: releasedRevision(wal, positions) }));
  const required = acknowledged.filter(
    ({ revision }) => members.filter(({ released }) => revision <= released).length < quorum,
  );
  const missing = required.filter(({ revision, key, value }) => {
    const id = changeId(key, value);
    const holders = members.filter((each) => revision <= each.released || each.changes.has(id));
    return holders.length < quorum;
  });
  return verdictOf(required, missing, 'the WALs of a quorum');
}

/** A revision above which every write has its entry after the WAL's base. */
function releasedRevision({ baseIndex }: WalContent, positions: readonly Position[]): number {
  if (baseIndex === 0) return 0;
  return positions.reduce(
    (least, each) => (each.appliedIndex >= baseIndex ? Math.min(least, each.revision) : least),
    Infinity,
  );
}

function verdictOf(
  required: readonly Acknowledged[],
  missing: readonly Acknowledged[],
  place: string,
): WalVerdict {
  const breaches = missing.slice(0, 1).map(({ key, value, revision }) => ({
    rule: 'acknowledged writes are in the WAL',
    what:
      `After a clean stop, ${missing.length} acknowledged changes are not in ${place}. ` +
      `The first set ${key} to "${value}" at revision ${revision}`,
    records: [],
  }));
  return { required: required.length, breaches };
}
