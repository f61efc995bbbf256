/** A caller's effective permissions: the union of those of all its roles. */
import { asRange, type RangeOrKey } from '../key-range';
import type { KeyRange } from '../kv';
import type { AuthRefusal } from './auth-refusal';
import { ROOT, type AuthTable, type Caller, type PermissionKind, type User } from './auth-table';
import { KeySet } from './key-set';

/** The keys that a user may read and write. */
export interface Rights {
  readonly user: User;
  /** The user has the root role, which permits everything. */
  readonly isRoot: boolean;
  /** What its roles grant, leaving the root role aside. */
  readonly readable: KeySet;
  readonly writable: KeySet;
  mayRead(range: RangeOrKey): boolean;
  mayWrite(range: RangeOrKey): boolean;
}

interface KnownRights {
  readonly byUser: Map<string, Rights>;
  /** About how many ranges they hold. */
  ranges: number;
}

/** Caches permissions by user. Keyed by table, so any auth change invalidates the cache (S51). */
const RIGHTS = new WeakMap<AuthTable, KnownRights>();
/** The range of each permission, which all its holders share. */
const RANGES = new WeakMap<RangeOrKey, KeyRange>();
/** Each holder of a role lists its ranges again, at 8 bytes each. The cache then starts again. */
const KNOWN_RANGES_MAX = 1_000_000;

/**
 * Returns a caller's permissions while authentication is enabled, or the reason for rejection. A
 * caller authenticated before users or roles changed must authenticate again, because the name may
 * now belong to a different user (S51).
 */
export function rightsOf(auth: AuthTable, caller: Caller): Rights | AuthRefusal {
  if (caller.user === '') return 'userNameEmpty';
  if (caller.authRevision < auth.revision) return 'authRevisionOld';
  return rightsOfUser(auth, caller.user) ?? 'permissionDenied';
}

/**
 * Returns the reason why a caller may not perform a root-only operation, if any. Auth changes often
 * come in concurrent bursts, so this checks the caller's current roles and ignores its auth
 * revision.
 */
export function refusedAsAdmin(auth: AuthTable, { user }: Caller): AuthRefusal | undefined {
  if (user === '') return 'userNameEmpty';
  const rights = rightsOfUser(auth, user);
  if (rights === undefined) return 'userNotFound';
  return rights.isRoot ? undefined : 'permissionDenied';
}

/** A copy of a user's rights with access to no key. */
export function withoutKeys(rights: Rights): Rights {
  const none = new KeySet([]);
  return { ...rights, readable: none, writable: none, mayRead: () => false, mayWrite: () => false };
}

function rightsOfUser(auth: AuthTable, name: string): Rights | undefined {
  const known = RIGHTS.getOrInsertComputed(auth, () => ({ byUser: new Map(), ranges: 0 }));
  const found = known.byUser.get(name);
  if (found !== undefined) return found;
  const user = auth.users.get(name);
  if (user === undefined) return undefined;
  const rights = makeRights(auth, user);
  if (known.ranges > KNOWN_RANGES_MAX) {
    known.byUser.clear();
    known.ranges = 0;
  }
  known.byUser.set(name, rights);
  known.ranges += rights.readable.ranges.length + rights.writable.ranges.length;
  return rights;
}

function makeRights(auth: AuthTable, user: User): Rights {
  const { roles } = user;
  const isRoot = roles.includes(ROOT);
  const permissions = roles.flatMap((role) => auth.roles.get(role)?.permissions ?? []);
  const keysFor = (kind: PermissionKind): KeySet =>
    new KeySet(
      permissions
        .filter((each) => each.kind === kind || each.kind === 'readWrite')
        .map(({ range }) => RANGES.getOrInsertComputed(range, asRange)),
    );
  const readable = keysFor('read');
  const writable = keysFor('write');
  return {
    user,
    isRoot,
    readable,
    writable,
    mayRead: (range) => isRoot || readable.covers(asRange(range)),
    mayWrite: (range) => isRoot || writable.covers(asRange(range)),
  };
}
