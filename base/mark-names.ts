/**
 * The names of all coverage marks, in one place: rare branches that tests and the simulator must
 * be able to reach. A name is a short sentence that says what has just happened. A new mark gets
 * its line here; `cluster-test/sim/required-marks.ts` then demands it of every long run, unless
 * it is excused there with a reason.
 */

/** Every name, by area. */
export const MARK_NAMES = [
  // raft/core: elections and terms
  'campaign on the wish of the leader',
  'campaign ended by a change learnt in it',
  'campaign waits for apply of a configuration change',
  'commit learnt in an election',
  'election timeout grown',
  'campaign after a disconnect',
  'quiet heartbeat',
  'leader without a quorum steps down',
  'heartbeat beyond the log ignored',
  'implausible message dropped',
  'message of an earlier term dropped',
  'nonmember does not campaign',
  'preVote refused by lease',
  'requestVote refused by lease',
  'stuck member freed',
  'vote refused by a promise',
  'lease over by the clock alone',
  // raft/core: log and replication
  'acknowledged write was overwritten',
  'commit withheld from a passive follower',
  'conflicting entries cut',
  'entry of an earlier term not committed by counting',
  'follower needs a snapshot',
  'forwarded proposal dropped',
  'late storage acknowledgement ignored',
  'uncommitted cap reached',
  // raft/core: transfer
  'forwarded proposal held by a transfer',
  'proposal dropped by a transfer',
  'transfer aborted',
  // raft/core: reads
  'read acknowledgement after leader change',
  'read acknowledgement of a number never sent',
  'read answer to another key',
  'read asked of a member that does not lead',
  'read dropped by a full queue',
  'read queued before first commit',
  // raft/core: configuration changes
  'automatic leave after leader change',
  'configuration change refused',
  'forwarded configuration change became an empty entry',
  'joint decided by both halves',
  'leader removed itself',
  'promote while partitioned',
  // raft/core: snapshots
  'append refused without a configuration',
  'campaign waits for a snapshot',
  'old snapshot not installed',
  'snapshot failed',
  'snapshot of what the log holds',
  'snapshot overtaken by appends',
  'snapshot report lost',
  // raft: snapshots
  'chunk stream resumed',
  'half-received snapshot expired',
  'install finished at open',
  'received snapshot not needed any more',
  'snapshot during joint',
  'snapshot frame invalid',
  'snapshot link broken',
  'snapshot not delivered',
  'snapshot replaced by a newer one',
  'snapshot sink failed',
  'snapshot stream given up',
  'two snapshots in a row',
  // raft/node
  'event loop stalled',
  'message of a nonmember dropped',
  'no space entered',
  'no space left behind',
  'passive follower defers apply',
  'stuck disk hands over',
  'sync error ended the process',
  // raft/wal
  'last batch copied on open',
  'newest segment never counted',
  'rot in released segment dropped',
  'rot refused',
  'segment header without a batch',
  'suspect tail refused',
  'torn tail cut',
  // raft/transport
  'broken link to a live peer restored',
  'control message dropped from queue',
  'earlier life of a member refused',
  'frame invalid',
  'link of an earlier life replaced',
  'newest append dropped from queue',
  'peer queue used',
  'peer that the table does not name',
  'wrong cluster id refused',
  'wrong log id refused',
  'wrong member id refused',
  // store
  'compacted notice delayed',
  'compaction resumed after crash',
  'engine gap found at open',
  'forwarded read retried',
  'lease extended by new leader',
  'old leader revoke ignored',
  'progress refused',
  'proposal lost in a snapshot',
  'quota raised and cleared',
  'remaining TTL used',
  'renewal waited for revoke',
  'state hash differs',
  'state rebuilt from a peer',
  'watch at compactRevision with tombstone',
  'watcher unsynced and synced again',
  // the simulator itself
  'quorum lost for long and back',
  'wall-clock jump ignored',
] as const;

/** The name of a coverage mark. */
export type MarkName = (typeof MARK_NAMES)[number];
