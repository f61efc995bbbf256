/**
 * Tells since which revision a user may read a range, so that compacted history is not shown to a
 * later user (S71). The auth table has no such revisions, and each member notes them by itself.
 * Where it does not know one, it assumes a later one.
 */
import { bytesId } from '../../../base/encoding/bytes';
import { KeySet, type AuthStep, type AuthTable } from '../../auth';
import { asRange, type RangeOrKey } from '../../key-range';
import type { KeyRange } from '../../kv';
import type { GrantsRecord } from '../../mvcc';

/** Every change of users or roles rewrites the record. */
const GRANTS_MAX = 1_000;

/** The record after a change. A revoked grant may stay in it, since a new grant replaces it. */
export function withStep(record: GrantsRecord, step: AuthStep): GrantsRecord {
  const revisions = new Map(record.revisions);
  let { otherRevision } = record;
  const id = grantedBy(step);
  if (id !== undefined) {
    revisions.delete(id);
    revisions.set(id, step.revision);
  }
  for (const [oldest, revision] of revisions) {
    if (revisions.size <= GRANTS_MAX) break;
    revisions.delete(oldest);
    otherRevision = revision;
  }
  return { authRevision: step.after.revision, otherRevision, revisions };
}

/** The oldest revision since which a user's roles have covered a range; infinite if they do not. */
export function readableSince(
  { revisions, otherRevision }: GrantsRecord,
  auth: AuthTable,
  user: string,
  range: KeyRange,
): number {
  const since = (id: string): number => revisions.get(id) ?? otherRevision;
  const grants = (auth.users.get(user)?.roles ?? []).flatMap((role) =>
    readRangesOf(auth, role).map((each) => ({
      range: asRange(each),
      revision: Math.max(since(roleId(user, role)), since(permissionId(role, each))),
    })),
  );
  const coversAt = (revision: number): boolean =>
    new KeySet(grants.filter((it) => it.revision <= revision).map((it) => it.range)).covers(range);
  const candidates = [...new Set(grants.map(({ revision }) => revision))].sort((a, b) => a - b);
  return candidates.find(coversAt) ?? Infinity;
}

/** A grant that is only repeated, as configuration tools do, keeps its revision. */
function grantedBy({ change, before, after }: AuthStep): string | undefined {
  if (change.kind === 'userGrantRole' && after !== before) return roleId(change.user, change.role);
  if (change.kind !== 'roleGrantPermission') return undefined;
  const { role, permission } = change;
  const id = permissionId(role, permission.range);
  return readRangesOf(before, role).some((it) => permissionId(role, it) === id) ? undefined : id;
}

function readRangesOf(auth: AuthTable, role: string): RangeOrKey[] {
  const permissions = auth.roles.get(role)?.permissions ?? [];
  return permissions.filter(({ kind }) => kind !== 'write').map(({ range }) => range);
}

function roleId(user: string, role: string): string {
  return JSON.stringify([user, role]);
}

function permissionId(role: string, range: RangeOrKey): string {
  const { start, end } = asRange(range);
  return JSON.stringify([role, bytesId(start), end && bytesId(end)]);
}
