/** Who a client is. Each protocol finds that out in its own way, and `UserStore` does the rest. */
import type { CertifiedNames } from '../../../base/tls';
import { ANONYMOUS, authRefused, type AuthTable, type Caller } from '../../auth';

interface NamedCaller extends Caller {
  /** The caller's JWT predates a change of users or roles. As in etcd, it then opens no key. */
  readonly isOutdated?: boolean;
}

/** A user, the store's own client, or why the client's token or password is rejected. */
export type Identified = NamedCaller | 'trusted' | 'invalidAuthToken' | 'authFailed';

/** The credentials of one call or connection. */
export interface Identity {
  /** Identifies the caller by the current table. Credentials that were valid may no longer be. */
  identify(auth: AuthTable): Identified;
  /** Whether the credentials have a fixed end, and it has passed. */
  hasExpired?(): boolean;
  /** Does the slow work, if any, after which `identify` may accept the caller. */
  verify?(): Promise<void> | undefined;
}

/** A command's caller (S51); undefined for a trusted client. Throws for rejected credentials. */
export function callerOf(identity: Identity, auth: AuthTable): Caller | undefined {
  const caller = auth.isEnabled ? identity.identify(auth) : ANONYMOUS;
  if (caller === 'trusted') return undefined;
  if (typeof caller === 'string') throw authRefused(caller, 'the store requires a login');
  return { user: caller.user, authRevision: caller.authRevision };
}

/** What a verified client certificate stands for: a user, full access, or nothing. */
export type CertificateRule = (names: CertifiedNames) => { user: string } | 'trusted' | undefined;

/** As in etcd, the common name is the user. */
export const BY_COMMON_NAME: CertificateRule = ({ commonName }) =>
  commonName === undefined ? undefined : { user: commonName };

/** Identifies a client that has no token or password. */
export function byCertificate(holder: ReturnType<CertificateRule>, auth: AuthTable): Identified {
  if (holder === undefined) return ANONYMOUS;
  return holder === 'trusted' ? holder : { user: holder.user, authRevision: auth.revision };
}
