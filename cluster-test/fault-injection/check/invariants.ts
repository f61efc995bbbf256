/**
 * The invariants that simulated and real runs are checked against, each with the group number that
 * a failure cites. Group 0 concerns the run itself.
 */
export const INVARIANTS = {
  // 0: the run
  'every error has a known code': 0,
  'no real clock or unseeded randomness': 0,
  'no member exits unexpectedly': 0,
  'no unhandled rejection': 0,
  'a seed is deterministic': 0,
  // The liveness phase.
  'a healed majority has one leader': 0,
  'a healed majority responds': 0,
  'a healed majority agrees': 0,
  'every member catches up while writes go on': 0,
  'no needless snapshot': 0,
  'an emptied member votes again': 0,
  'a repaired cluster is whole': 0,
  'every watch catches up': 0,
  'final states': 0,
  // 1: elections
  'one leader per term': 1,
  'one vote per member and term': 1,
  // 2: logs
  'logs match': 2,
  'a leader appends only': 2,
  'a leader has every committed entry': 2,
  // 3: state machines
  'committed entries never differ': 3,
  'entries are applied once and in order': 3,
  'equal state at an equal applied index': 3,
  // 4: nothing is lost
  'no applied index is ahead of the history': 4,
  'applied entries are durable on a quorum': 4,
  'acknowledged writes are never lost': 4,
  // 5: durability
  'a persisted term never falls': 5,
  'term never falls': 5,
  'commitIndex never falls': 5,
  'appliedIndex never falls': 5,
  'only what is committed is applied': 5,
  'only what is durable is applied': 5,
  'votes and acknowledgements follow the sync': 5,
  'durable state never regresses': 5,
  'a failed sync ends the process': 5,
  'only a damaged state is rebuilt': 5,
  'a member that lost its log is rejected': 5,
  'an empty member gets no identity without its address and a quorum': 5,
  // 6: configurations
  'consecutive configurations have common quorums': 6,
  'one unapplied configuration change at most': 6,
  'one configuration at an index': 6,
  // 7: snapshots and release
  'a snapshot matches the committed log': 7,
  'only what the state holds durably is released': 7,
  // 8: revisions and watches
  'a revision is the same everywhere, for ever': 8,
  'a revision rises by one': 8,
  'a watch is complete, in order, each event once': 8,
  'an open watch delivers every later write': 8,
  'watch progress never goes backwards': 8,
  'only compacted revisions are rejected': 8,
  'transactions are atomic': 8,
  // 9: leases
  'a lease never expires early': 9,
  'a lease expires in time': 9,
  'a renewed lease exists': 9,
  'a renewal that arrives on time succeeds': 9,
  'the keys of a lease end with it': 9,
  'a lock has one holder, or the loser knows': 9,
  'a lock lasts while it is in use': 9,
  'a call rejects exactly if its lock was lost': 9,
  // 10: reads
  'linearizable by revision': 10,
  'linearizable without revisions': 10,
  'no spurious conflicts': 10,
  'one client leads at a time': 10,
  'a read matches its revision': 10,
  'a read is as fresh as requested': 10,
  'reads are monotonic per client': 10,
  // 11: requests
  'a request is applied at most once': 11,
  'preconditions are enforced': 11,
  'rejected writes are never applied': 11,
  'API requests never hang': 11,
  // 12: memory
  'memory is bounded': 12,
  // 13: hashes
  'the state hash is the hash of the state': 13,
  // 14: directories and backups
  'a volume keeps its data': 14,
  'a member writes only where it holds the lock': 14,
  'a member without its directory changes no cluster': 14,
  'no backup of another founding is deleted': 14,
  'an omitted flag does not change the backups': 14,
  'no empty cluster is founded beside backups': 14,
  'no cluster is founded while a listed member has data': 14,
  // 15: clusters and foundings
  'no member changes a foreign cluster': 15,
  'no member is dismissed by another founding': 15,
  'two foundings never merge': 15,
  'two foundings are reported': 15,
  'two histories never merge': 15,
  'two histories are reported': 15,
  'a restore repeats no revision': 15,
  'a write keeps its revision': 15,
  'a watch on the old cluster ends': 15,
  "two disks under a founder's name never serve in one founding": 15,
  // 16: progress
  'no chore stops a healthy quorum': 16,
  'no transfer repeats without progress': 16,
  'a single member raises an alarm instead of exiting': 16,
  'a damaged single member serves what it can read': 16,
} as const;

/** The name of an invariant. */
export type Invariant = keyof typeof INVARIANTS;
