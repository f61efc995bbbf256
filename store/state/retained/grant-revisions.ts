/**
 * Tells since which revision a user may read a range, so that compacted history is not shown to a
 * later user (S71). The auth table has no such revisions, and each member notes them by itself.
 * Where it does not know one, it assumes a later one.
 */
import { bytesId } from '../../../base/encoding/bytes';
import { KeySet, type AuthStep, type AuthTable } from '../../auth';
import { asRange, type RangeOrKey } from '../../key-range';
import type { KeyRange } from '../../kv';
import { putGrants, putNewGrants, RecordWriter } from '../../mvcc';
import type { GrantsRecord, RecordSink } from '../../mvcc';

const GRANTS_MAX = 1_000;
/** Beyond this many new grants, the whole record is written again. */
const NEW_GRANTS_MAX = 32;

/** The latest grants. A revoked one may stay, since a new grant replaces it. */
export class Grants implements GrantsRecord {
  authRevision: number;
  otherRevision: number;
  readonly revisions: Map<string, number>;
  /** What the stored record `grants` lacks, once this run has written it. */
  #added:
    { readonly baseAuthRevision: number; readonly revisions: Map<string, number> } | undefined;

  constructor({ authRevision, otherRevision, revisions }: GrantsRecord) {
    this.authRevision = authRevision;
    this.otherRevision = otherRevision;
    this.revisions = new Map(revisions);
  }

  /** Notes a change of users or roles. */
  step(step: AuthStep): void {
    const id = grantedBy(step);
    this.add(step.after.revision, id === undefined ? [] : [[id, step.revision]]);
  }

  /** Notes the grants that lead to `authRevision`, oldest first. */
  add(authRevision: number, grants: Iterable<readonly [string, number]>): void {
    this.authRevision = authRevision;
    for (const [id, revision] of grants) {
      for (const each of [this.revisions, this.#added?.revisions]) {
        each?.delete(id);
        each?.set(id, revision);
      }
    }
    for (const [oldest, revision] of this.revisions) {
      if (this.revisions.size <= GRANTS_MAX) break;
      this.revisions.delete(oldest);
      this.otherRevision = revision;
    }
  }

  /** Writes what has changed. */
  put(sink: RecordSink): void {
    const { authRevision } = this;
    const writer = new RecordWriter();
    if (this.#added === undefined || this.#added.revisions.size > NEW_GRANTS_MAX) {
      putGrants(writer, sink, this);
      this.#added = { baseAuthRevision: authRevision, revisions: new Map() };
    }
    putNewGrants(writer, sink, { authRevision, ...this.#added });
  }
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
