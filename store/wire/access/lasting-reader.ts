/** Authorizes a watch for as long as it lasts (S51). */
import { rightsOf, type AuthRefusal, type AuthTable } from '../../auth';
import type { KeyRange } from '../../kv';
import type { ServedStore } from '../server/watch-source';
import type { Identified, Identity } from './identity';

/** Why a caller may no longer read, if so. */
export type LastingCheck = () => AuthRefusal | undefined;

/** A caller, and the secrets that it was checked against. */
interface Login {
  readonly caller: Identified;
  readonly secrets: string;
}

/**
 * Returns the check of an admitted caller. A revoked permission fails it, and so do a changed
 * password and an expired token. It identifies the caller again only when the user's secrets have
 * changed: an open watch keeps a token in use, and another user's change does not concern it.
 */
export function lastingReader(
  store: Pick<ServedStore, 'auth'>,
  identity: Identity,
  range: KeyRange,
): LastingCheck {
  let login: Login | undefined;
  let permitted: AuthTable | undefined;
  const check: LastingCheck = () => {
    const auth = store.auth();
    if (!auth.isEnabled) return undefined;
    if (identity.hasExpired?.() === true) return 'invalidAuthToken';
    if (auth === permitted) return undefined;
    if (login === undefined || login.secrets !== secretsOf(auth, login.caller)) {
      const caller = identity.identify(auth);
      login = { caller, secrets: secretsOf(auth, caller) };
    }
    const refused = refusalOf(auth, login.caller, range);
    if (refused === undefined) permitted = auth;
    return refused;
  };
  check();
  return check;
}

function secretsOf({ tokenSecret, users }: AuthTable, caller: Identified): string {
  if (typeof caller === 'string') return '';
  return `${tokenSecret} ${users.get(caller.user)?.passwordHash ?? ''}`;
}

function refusalOf(auth: AuthTable, caller: Identified, range: KeyRange): AuthRefusal | undefined {
  if (caller === 'trusted') return undefined;
  if (typeof caller === 'string') return caller;
  if (caller.isOutdated === true) return 'invalidAuthToken';
  const rights = rightsOf(auth, { user: caller.user, authRevision: auth.revision });
  return typeof rights !== 'string' && rights.mayRead(range) ? undefined : 'permissionDenied';
}
