/**
 * etcd's access control model: users have roles, and roles have permissions on keys. The table is
 * replicated and immutable: each change produces a new one.
 */
import type { RangeOrKey } from '../key-range';

/** What a permission allows with its keys. */
export type PermissionKind = 'read' | 'write' | 'readWrite';

/** Access to a key or range, granted to a role. */
export interface Permission {
  readonly kind: PermissionKind;
  readonly range: RangeOrKey;
}

/** An account with its password hash and roles. */
export interface User {
  readonly name: string;
  /** In bcrypt format (`$2b$10$…`). Empty for a user who authenticates without a password. */
  readonly passwordHash: string;
  /** Role names in byte order. */
  readonly roles: readonly string[];
}

/** A named set of permissions. */
export interface Role {
  readonly name: string;
  /** Sorted by start key. */
  readonly permissions: readonly Permission[];
}

/** All users and roles, and the authentication settings. */
export interface AuthTable {
  /** Whether clients must authenticate. */
  readonly isEnabled: boolean;
  /** Increases with each change. A command carries the revision it was authorized at (S51). */
  readonly revision: number;
  /** Keys a token's MAC: 64 hex digits, regenerated whenever authentication is enabled. */
  readonly tokenSecret: string;
  readonly users: ReadonlyMap<string, User>;
  readonly roles: ReadonlyMap<string, Role>;
}

/** The table of a new store. */
export const EMPTY_AUTH_TABLE: AuthTable = {
  isEnabled: false,
  revision: 1,
  tokenSecret: '',
  users: new Map(),
  roles: new Map(),
};

/** The name of the user required to enable authentication, and of the role with full access. */
export const ROOT = 'root';

/** The user on whose behalf a request is made. */
export interface Caller {
  /** Empty for an anonymous client. */
  readonly user: string;
  /** {@link AuthTable.revision} when the caller was authenticated. */
  readonly authRevision: number;
}

/** The caller of an unauthenticated request. */
export const ANONYMOUS: Caller = { user: '', authRevision: 0 };
