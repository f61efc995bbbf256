/** Replicates a client's grant or revocation of a lease. */
import { NO_ID, randomHexId } from '../../../base/encoding/hex-id';
import { hasCode } from '../../../base/error';
import type { Random } from '../../../base/ports/random';
import { isStoreError } from '../../errors';
import type { LeaseGrant, Revision } from '../../kv';
import { checkLeaseId, checkLeaseTtl } from '../../lease';
import type { LeasedAttempt } from '../../wire';
import type { WriteAttempt } from '../../write-id';
import type { LeaseKeeper } from './lease-keeper';
import type { PendingProposals } from '../proposals/pending-proposals';
import { pick } from '../proposals/results';

const LEASE_ID_ATTEMPTS = 8;

interface GrantSettings {
  readonly random: Random;
  readonly leaseTtlSecondsMin: number;
}

/** Grants a lease under the chosen ID, or under a random one. */
export async function grantLease(
  proposals: PendingProposals,
  { random, leaseTtlSecondsMin }: GrantSettings,
  ttlSeconds: number,
  options: LeasedAttempt,
): Promise<LeaseGrant> {
  const { leaseId: chosen = NO_ID } = options;
  const refusal = checkLeaseTtl(ttlSeconds) ?? checkLeaseId(chosen);
  if (refusal !== undefined) throw refusal;
  const ttl = Math.max(ttlSeconds, leaseTtlSecondsMin);
  for (let attempt = 1; ; attempt++) {
    const leaseId = chosen === NO_ID ? randomHexId(random, 63) : chosen;
    try {
      const result = await proposals.write(
        { kind: 'leaseGrant', leaseId, ttlSeconds: ttl },
        options,
      );
      const granted = pick(result, 'leaseGrant');
      return {
        revision: granted.revision,
        leaseId: granted.leaseId,
        ttlSeconds: granted.ttlSeconds,
      };
    } catch (error) {
      // Retry a collision of random IDs. Repeated ones would mean a broken random source.
      const isDrawn = chosen === NO_ID && hasCode(error, 'STORE_LEASE_EXISTS');
      if (!isDrawn || attempt === LEASE_ID_ATTEMPTS) throw error;
    }
  }
}

/** Revokes a lease. The keeper knows of that while the outcome is open. */
export async function revokeLease(
  proposals: PendingProposals,
  leases: LeaseKeeper,
  leaseId: string,
  attempt: WriteAttempt,
): Promise<{ readonly revision: Revision }> {
  const refusal = checkLeaseId(leaseId);
  if (refusal !== undefined) throw refusal;
  const notRevoked = leases.revoking(leaseId);
  try {
    const { revision, deleted } = pick(
      await proposals.write({ kind: 'leaseRevoke', leaseId }, attempt),
      'leaseRevoke',
    );
    attempt.trace?.deleted(deleted, revision, `lease ${leaseId}`);
    // After a repeat, a lease under this id is one that was granted since.
    notRevoked();
    return { revision };
  } catch (error) {
    const isRejected = isStoreError(error) && error.outcome === 'none';
    if (isRejected || hasCode(error, 'STORE_SESSION_EXPIRED')) notRevoked();
    throw error;
  }
}
