/** Authorizes a watch for as long as it lasts (S51). */
import { ANONYMOUS, rightsOf } from '../../auth';
import type { KeyRange } from '../../kv';
import type { ServedStore } from '../server/watch-source';
import type { Identified, Identity } from './identity';

/**
 * Returns a check that an admitted caller may still read the range. A revoked permission fails it.
 * As in etcd, an expired token or a later change of password does not.
 */
export function lastingReader(
  store: ServedStore,
  identity: Identity,
  range: KeyRange,
): () => boolean {
  let known = store.auth();
  let wasRevoked: (() => boolean) | undefined;
  const identify = (): Identified => {
    const found = identity.identify(store.auth());
    if (typeof found === 'string') return found;
    if (found.isOutdated === true) return 'invalidAuthToken';
    wasRevoked = revokedAtStart(store, identity, found.user);
    return found;
  };
  let caller = known.isEnabled ? identify() : undefined;
  return () => {
    const auth = store.auth();
    if (!auth.isEnabled) return true;
    if (wasRevoked?.() === true) return false;
    if (auth === known) return true;
    caller ??= identify();
    if (caller !== 'trusted') {
      const { user } = typeof caller === 'string' ? ANONYMOUS : caller;
      const rights = rightsOf(auth, { user, authRevision: auth.revision });
      if (typeof rights === 'string' || !rights.mayRead(range)) return false;
    }
    known = auth;
    return true;
  };
}

/**
 * Checks a login that a lagging member may have admitted after its password changed. Any change
 * that it applies before it has caught up therefore counts as earlier than the watch, which need
 * not wait for that.
 */
function revokedAtStart(store: ServedStore, identity: Identity, user: string): () => boolean {
  const hashOf = (): string | undefined => store.auth().users.get(user)?.passwordHash;
  const hash = hashOf();
  const isRevoked = (): boolean => {
    if (hashOf() === hash) return false;
    const caller = identity.identify(store.auth());
    return typeof caller === 'string' || caller.isOutdated === true;
  };
  let verdict: boolean | undefined;
  let asking: Promise<unknown> | undefined;
  const check = (): boolean => {
    asking ??= store.currentRevision().then(
      () => (verdict = isRevoked()),
      // Without a leader, the doubt remains until the next check.
      () => (asking = undefined),
    );
    return verdict ?? isRevoked();
  };
  check();
  return check;
}
