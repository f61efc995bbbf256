/** Bugs in the renewal and expiry of leases. */
import { test, type Mutant } from './mutant';

const TIMING = test('store/replica/leases/lease-timing');
const KEEPER = test('store/replica/leases/lease-keeper');

function bug(name: string, rule: string, file: string, old: string, next: string): Mutant {
  const patches = [{ file: `store/replica/${file}.ts`, old, new: next }];
  return { name, rule, patches, killers: [KEEPER, TIMING] };
}

/** Mutants of the leader's lease timers. */
export const LEASE_MUTANTS: readonly Mutant[] = [
  bug(
    'a lease expiry ignores a revoke in the log',
    'S40',
    'leases/lease-term',
    `unapplied.keeps(id) && `,
    ``,
  ),
  bug(
    'a lease checkpoint ignores a revoke in the log',
    'S40',
    'leases/lease-term',
    `due.filter(({ leaseId }) => unapplied.keeps(leaseId))`,
    `due`,
  ),
  bug(
    'a lease expires although it was renewed after it fell due',
    'S40',
    'leases/lease-expirer',
    `lessor.deadlineMs(id) <= dueMs && `,
    `dueMs > 0 && lessor && `,
  ),
  bug(
    'a lease is renewed before its full TTL is committed',
    'S41',
    'leases/lease-term',
    `checkpoint.index > log.commitIndex()`,
    `log.commitIndex() < 0`,
  ),
  bug(
    'a lease renewal overlooks a checkpoint that is not applied',
    'S41',
    'leases/lease-term',
    `(checkpoint ?? lease).remainingSeconds`,
    `(checkpoint?.remainingSeconds === ttlSeconds ? checkpoint : lease).remainingSeconds`,
  ),
  bug(
    'the lease timers of a new leader miss the full checkpoint of a renewal',
    'S41',
    'leases/lease-term',
    `=== lease?.ttlSeconds)`,
    `=== lease?.ttlSeconds && remainingSeconds < 0)`,
  ),
  bug(
    'a lease renewal waits for apply',
    'S42',
    'leases/lease-keeper',
    `await this.#options.confirmLeader();`,
    `await this.#options.confirmRead();`,
  ),
  bug(
    'a lease whose grant is not applied counts as unknown',
    'S44',
    'leases/lease-term',
    `changes.some(({ kind }) => kind === 'grant') ? undefined : 0`,
    `0`,
  ),
  bug(
    'a lease renewal that has arrived does not hold off the expiry',
    'S43',
    'leases/lease-keeper',
    `this.#holds.has(leaseId) &&`,
    `leaseId === '' &&`,
  ),
  bug(
    'a lease expires before the renewals in the sockets are read',
    'S43',
    'assemble-store',
    `LEASE_GRACE_MS = 100`,
    `LEASE_GRACE_MS = 0`,
  ),
  bug(
    'one entry expires the keys of all leases that are due',
    'S67',
    'leases/lease-expirer',
    `STEP_COST = 256_000`,
    `STEP_COST = 256_000_000`,
  ),
  bug(
    'a lease whose expiry was rejected is forgotten',
    'S67',
    'leases/lease-expirer',
    `this.#retry(due.splice(0), RETRY_AFTER_ERROR_MS);\n      if (`,
    `due.splice(0, Infinity * RETRY_AFTER_ERROR_MS);\n      if (`,
  ),
  bug(
    'a lease renewal is authorized without the keys that are not applied',
    'S51',
    'leases/leader-leases',
    `key ? [key] :`,
    `key?.length === 0 ? [key] :`,
  ),
  bug(
    'a lease renewal is authorized by roles that an entry replaces',
    'S51',
    'leases/lease-keeper',
    `.index >= authIndex`,
    `.index >= 0 * authIndex`,
  ),
  bug(
    'a lease expires while its renewals wait for a change of roles',
    'S43',
    'leases/lease-keeper',
    `leading.extend(leaseId);`,
    ``,
  ),
  bug(
    'rounds of lease expiries pile up on a slow disk',
    'S67',
    'leases/lease-expirer',
    `await this.#steps.idle();`,
    ``,
  ),
];
