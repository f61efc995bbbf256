/**
 * What the observers of a simulated run and the judge of a real one demand, as sentences, each
 * with the number of the point of the list it belongs to (docs/testing.md, "Invariants"). 0 is
 * about the run itself.
 */
export const INVARIANTS = {
  // 0: the run
  'failures are of the closed table': 0,
  'no ambient time or chance': 0,
  'no member ends by itself': 0,
  'no rejection is lost': 0,
  'a seed replays itself': 0,
  // The second phase.
  'a healed majority has one leader': 0,
  'a healed majority answers': 0,
  'a healed majority agrees': 0,
  'every watch gets everything': 0,
  'final states': 0,
  // 1: elections
  'one leader a term': 1,
  'one vote a member and term': 1,
  // 2: logs
  'logs match': 2,
  'a leader appends only': 2,
  'a leader has every committed entry': 2,
  // 3: state machines
  'a committed entry is the same everywhere, for ever': 3,
  'entries are applied once and in order': 3,
  'equal state at an equal applied index': 3,
  // 4: nothing is lost
  'nobody has applied what nobody applied': 4,
  'what a majority was promised survives': 4,
  'what was answered is there': 4,
  // 5: durability
  'a promised term never falls': 5,
  'term never falls': 5,
  'commitIndex never falls': 5,
  'appliedIndex never falls': 5,
  'only what is committed is applied': 5,
  'only what is durable is applied': 5,
  'a promise is durable before it leaves': 5,
  'what is durable never falls': 5,
  'a failed sync ends the process': 5,
  'a member that lost its log is not heard': 5,
  // 6: configurations
  'consecutive configurations have common quorums': 6,
  'one unapplied configuration change at most': 6,
  'one configuration at an index': 6,
  // 7: snapshots and release
  'a snapshot is the history': 7,
  'only what the state holds durably is released': 7,
  // 8: revisions and watches
  'a revision is the same everywhere, for ever': 8,
  'a revision rises by one': 8,
  'a watch is complete, in order, each event once': 8,
  'only what is compacted is refused': 8,
  'all changes of a transaction happen or none does': 8,
  // 9: leases
  'a lease never ends early': 9,
  'a lease ends in time': 9,
  'a renewed lease exists': 9,
  // 10: reads
  'linearizable by revision': 10,
  'linearizable without revisions': 10,
  'a conflict has a reason': 10,
  'one client leads at a time': 10,
  'a read finds a state that was': 10,
  'reads of one client never go back': 10,
  // 11: requests
  'a request is applied at most once': 11,
  'a write happens under its condition alone': 11,
  'what was refused never happens': 11,
  'an API server answers or closes each request in time': 11,
  // 12: memory
  'memory is bounded': 12,
  // 13: hashes
  'the state hash is the hash of the state': 13,
} as const;

/** One of them. */
export type Invariant = keyof typeof INVARIANTS;
