/**
 * The coverage marks that a long simulator run must hit: all but those exempted here, each with a
 * reason. `npm run sim:night` fails if a required mark is never hit.
 */
import { MARK_NAMES, type MarkName } from '../../base/mark-names';

const NO_ROT = 'rot rarely meets the newest batch; raft/wal/damage.test.ts reaches it';
const NO_NONSENSE = 'no simulated member sends nonsense; raft/core/plausible.test.ts reaches it';
const NO_SUCH_LOAD = 'needs a load that the simulator does not make; tests of the module reach it';
const SAME_IDS = 'simulated members do not exchange their directories; raft/transport tests do';
const ONE_WRITE = 'the log writes one batch at a time; raft/core/scripts.test.ts reaches it';
const TABLE_FIRST = 'the transport drops them before; raft/node/messages.test.ts reaches it';
const NOT_FORWARDED = 'the operator asks the leader; raft/test-support forwards changes';
const RARE_WATCH = 'tests of the store reach it; no long run has been seen to';
const NO_GAP = 'the simulated engine keeps a prefix (S3); store/state/recovery.test.ts makes a gap';
const OLD_LEADER =
  'what it says rarely gets into a later term; store/replica/leases/lease-checkpoints.test.ts reaches it';

/** Marks that a nightly run may miss, and why. */
export const NOT_REQUIRED: Readonly<Partial<Record<MarkName, string>>> = {
  'control message dropped from queue': NO_SUCH_LOAD,
  'heartbeat beyond the log ignored': NO_NONSENSE,
  'implausible message dropped': NO_NONSENSE,
  'read acknowledgement of a number never sent': NO_NONSENSE,
  'newest append dropped from queue': NO_SUCH_LOAD,
  'read dropped by a full queue': NO_SUCH_LOAD,
  'writes slowed for a member': NO_SUCH_LOAD,
  'retained log unreadable': 'rot rarely meets a read, except in the seeds `retained.N`',
  'suspect tail refused': NO_ROT,
  'lost end refused': 'rot spares a sole voter; store/replica/recovery/lost-end.test.ts reaches it',
  'wrong cluster id refused': SAME_IDS,
  'late storage acknowledgement ignored': ONE_WRITE,
  'message of a nonmember dropped': TABLE_FIRST,
  // Configuration changes; the store.
  'forwarded configuration change became an empty entry': NOT_FORWARDED,
  'compacted notice delayed': RARE_WATCH,
  'engine gap found at open': NO_GAP,
  'old leader revoke ignored': OLD_LEADER,
  'progress refused': RARE_WATCH,
  'quota raised and cleared': NO_SUCH_LOAD,
  'state hash differs':
    'it would be a bug; store/replica/maintenance/state-comparison.test.ts makes one',
  'watch at compactRevision with tombstone': RARE_WATCH,
};

/** The marks that a nightly run must hit. */
export const REQUIRED_MARKS: readonly MarkName[] = MARK_NAMES.filter(
  (name) => NOT_REQUIRED[name] === undefined,
);
