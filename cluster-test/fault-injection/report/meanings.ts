/** What each guarantee means for users of the cluster. */
import type { Invariant } from '../check/invariants';

const TEXTS: Partial<Readonly<Record<Invariant, string>>> = {
  'a revision rises by one':
    'Every change of the store has its own revision. A gap means that a change is missing or ' +
    'that a revision was used twice.',
  'acknowledged writes are never lost':
    'No crash or partition may undo a write after it was acknowledged.',
  'rejected writes are never applied':
    'Clients retry rejected writes, so applying one would duplicate it.',
  'a request is applied at most once':
    'A request that is resent, for example after a leader change, must not be applied twice.',
  'API requests never hang':
    'Kubernetes clients have long timeouts. A hung request blocks a controller, although ' +
    'another server could have served it.',
  'preconditions are enforced': 'Without compare-and-swap, concurrent clients lose updates.',
  'no spurious conflicts':
    'A write may conflict only if another write came first. Otherwise retries never succeed.',
  'linearizable by revision':
    'A request sees everything that any client saw before it began: the cluster behaves ' +
    'like one server.',
  'linearizable without revisions':
    'Each request takes effect at a moment between its start and its response. No order of such ' +
    'moments explains these responses.',
  'a read matches its revision':
    'Even a stale response must equal the stored state at the revision that it reports.',
  'reads are monotonic per client':
    'A client may read from a lagging server, but never a state older than its last read.',
  'a watch is complete, in order, each event once':
    'Controllers and caches learn of changes by watches alone. One that misses a change stays ' +
    'wrong indefinitely.',
  'an open watch delivers every later write':
    'Clients open a watch, write, and wait for the event. One that misses it waits indefinitely.',
  'transactions are atomic': 'A transfer takes from one account and gives to another in one step.',
  'a lease never expires early':
    'Locks and leader election rely on a lease being exclusive for its whole TTL.',
  'a renewal that arrives on time succeeds':
    'A holder can do no more than renew in time. A busy store must not take its lease away.',
  'a lease expires in time': 'The lock of a crashed holder blocks all others until it expires.',
  'a lock has one holder, or the loser knows':
    'A paused holder can lose its lock. It must learn that, or it reports unprotected work as done.',
  'one client leads at a time':
    'Two leaders would do the same work, or undo the work of each other.',
  'final states': 'After recovery, all servers and caches hold the same state.',
  'a healed majority responds': 'The cluster recovers by itself once its faults are healed.',
  'no chore stops a healthy quorum':
    'Administrators run chores on a serving cluster. One that cannot be done must fail or wait ' +
    'by itself.',
  'no transfer repeats without progress':
    'A member that never gets its state leaves the cluster without a spare.',
  'a single member raises an alarm instead of exiting':
    'It has the only copy of the data, and its clients can read that only while it runs.',
};

/** Explanations by rule. Self-explanatory rules have none. */
export const MEANINGS: Readonly<Record<string, string | undefined>> = TEXTS;
