/** What an operation needs of its caller, and whether the caller has it. */
import { refusedAsAdmin, rightsOf, withoutKeys } from '../../auth';
import type { AuthRefusal, AuthTable, Rights } from '../../auth';
import type { RangeOrKey } from '../../key-range';
import type { Identity } from './identity';

/** Whether a user's permissions suffice for an operation. */
export type Need = (rights: Rights) => boolean;

/** Admits anonymous callers too. An invalid token is still rejected. */
export const anyCaller: Need = () => true;
export const anyUser: Need = () => true;
/** Admits only users with the root role, which bypasses the check. */
export const rootAlone: Need = () => false;

export function reading(range: RangeOrKey): Need {
  return (rights) => rights.mayRead(range);
}

/** Why the caller is rejected, by the users and roles in `auth`. */
export function refusalOf(
  auth: AuthTable,
  identity: Identity,
  need: Need,
): AuthRefusal | undefined {
  if (!auth.isEnabled) return undefined;
  const caller = identity.identify(auth);
  if (caller === 'trusted') return undefined;
  if (typeof caller === 'string') return caller;
  if (need === anyCaller) return undefined;
  if (need === rootAlone) return refusedAsAdmin(auth, caller);
  const rights = rightsOf(auth, caller);
  if (typeof rights === 'string') return rights;
  if (caller.isOutdated === true) return need(withoutKeys(rights)) ? undefined : 'authRevisionOld';
  return rights.isRoot || need(rights) ? undefined : 'permissionDenied';
}
