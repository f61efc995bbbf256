/** Bugs in elections, the log, commit and membership. For reads, see `read-mutants.ts`. */
import { EMBEDDED_MUTANTS } from './embedded-mutants';
import { cluster, sim, test, type Mutant } from './mutant';

const PAPER = test('raft/core/paper');
const SCRIPTS = test('raft/core/scripts');
const LOG = test('raft/core/log');
const REPLICATION = test('raft/core/replication');
const PARTS = test('raft/core/parts');
const CHANGES = test('raft/core/conf-change');
const MEMBERSHIP = test('raft/core/membership');
const SINGLE = test('raft/core/single-change');
const JOINT = test('raft/core/joint');
const SCHEDULES = test('raft/test-support/random-schedule');
const NODE = test('raft/node/raft-node');
const RETENTION = test('raft/node/log-retention');
const CORE_SNAPSHOT = test('raft/core/snapshot');
const NODE_SNAPSHOT = test('raft/node/snapshot');
const BASE = test('base/base');

/** Mutants of Raft's safety and liveness rules. */
export const RAFT_MUTANTS: readonly Mutant[] = [
  {
    name: '1 a vote is answered before its sync',
    rule: 'R1',
    patches: [
      {
        file: 'raft/node/append-pipeline.ts',
        old: `    const isSplit = wal.reserve`,
        new: `    this.#deliver(messagesAfterAppend.filter(isVote));\n    const isSplit = wal.reserve`,
      },
    ],
    killers: [sim(), cluster('cut-at-election')],
  },
  {
    name: '1b every promise leaves before its sync',
    rule: 'R1',
    patches: [
      {
        file: 'raft/node/append-pipeline.ts',
        old: `    this.#hardState = hardState ?? this.#hardState;`,
        new:
          `    this.#hardState = hardState ?? this.#hardState;\n` +
          `    const { memberId } = this.#options;\n` +
          `    this.#options.release(messagesAfterAppend.filter(({ to }) => to !== memberId));`,
      },
    ],
    killers: [NODE, sim(), cluster('cut-at-election')],
  },
  {
    name: '2 a new term alone is not persisted',
    rule: 'R1',
    patches: [
      {
        file: 'raft/core/collect.ts',
        old: `return before.term !== now.term || before.vote !== now.vote;`,
        new: `return before.vote !== now.vote && now.vote !== undefined;`,
      },
    ],
    killers: [PARTS, PAPER, SCHEDULES, sim()],
  },
  {
    name: '3 entries of earlier terms are committed by counting',
    rule: 'R20',
    patches: [
      {
        file: 'raft/core/replication.ts',
        old: `if (state.log.termAt(index) !== state.term) {`,
        new: `if (state.log.termAt(index) === undefined) {`,
      },
    ],
    killers: [SCRIPTS],
  },
  {
    name: '4 votes compare lastIndex before lastTerm',
    rule: 'R3',
    patches: [
      {
        file: 'raft/core/position.ts',
        old: `last.term > own.term || (last.term === own.term && last.index >= own.index)`,
        new: `last.index > own.index || (last.index === own.index && last.term >= own.term)`,
      },
    ],
    killers: [LOG, PAPER, SCHEDULES, sim()],
  },
  {
    name: '5 every append cuts the log behind it',
    rule: 'R22',
    patches: [
      {
        file: 'raft/core/raft-log.ts',
        old: `const conflict = this.findConflict(entries);`,
        new: `const conflict = entries[0]?.index;`,
      },
    ],
    killers: [LOG, PAPER, SCRIPTS, SCHEDULES, sim()],
  },
  {
    name: '6 commitIndex = min(leaderCommit, own lastIndex)',
    rule: 'R23',
    patches: [
      {
        file: 'raft/core/replication.ts',
        old: `Math.min(message.commitIndex, matchIndex)`,
        new: `Math.min(message.commitIndex, log.lastIndex)`,
      },
    ],
    killers: [PAPER, REPLICATION, SCRIPTS, SCHEDULES, sim()],
  },
  {
    name: '6b a heartbeat carries the whole commitIndex',
    rule: 'R23',
    patches: [
      {
        file: 'raft/core/heartbeat.ts',
        old: `commitIndex: Math.min(progress.match, state.log.commitIndex) as Index,`,
        new: `commitIndex: state.log.commitIndex,`,
      },
      {
        file: 'raft/core/heartbeat.ts',
        old: `state.log.commitTo(message.commitIndex);`,
        new: `state.log.commitTo(Math.min(message.commitIndex, state.log.lastIndex) as Index);`,
      },
    ],
    killers: [PAPER, REPLICATION, SCRIPTS, SCHEDULES, sim()],
  },
  {
    name: '7 a leader counts itself before its own sync',
    rule: 'R2',
    patches: [
      {
        file: 'raft/core/roles.ts',
        old: `own.match = state.log.stableIndex;`,
        new: `own.match = state.log.lastIndex;`,
      },
      {
        file: 'raft/core/replication.ts',
        old: `  const index = state.tracker.quorumMatch();`,
        new:
          `  const own = state.tracker.progressOf(state.config.id);\n` +
          `  if (own !== undefined) own.match = state.log.lastIndex;\n` +
          `  const index = state.tracker.quorumMatch();`,
      },
      {
        file: 'raft/core/replication.ts',
        old: `  state.uncommitted.add(last.index, bytesOf(entries));`,
        new: `  state.uncommitted.add(last.index, bytesOf(entries));\n  maybeCommit(state);`,
      },
    ],
    killers: [PAPER, REPLICATION, SCHEDULES, sim()],
  },
  {
    name: '8 a late acknowledgement of a write counts whatever the log is by now',
    rule: 'R27',
    patches: [
      {
        file: 'raft/core/unstable-log.ts',
        old: `if (write.validTo >= from) write.validTo = (from - 1) as Index;`,
        new: `if (write.validTo < from) write.validTo = (from - 1) as Index;`,
      },
    ],
    killers: [LOG, SCRIPTS, SCHEDULES, sim()],
  },
  {
    name: '12 the incoming half alone decides',
    rule: 'R53',
    patches: [
      {
        file: 'raft/core/quorum.ts',
        old: `  return Math.min(incoming, majorityReached(voters.outgoing, reached));`,
        new: `  return incoming;`,
      },
    ],
    killers: [PARTS, CHANGES, SCHEDULES],
  },
  {
    name: '12b the incoming half alone elects',
    rule: 'R53',
    patches: [
      {
        file: 'raft/core/quorum.ts',
        old: `return incoming === 'won' && outgoing === 'won' ? 'won' : 'pending';`,
        new: `return incoming;`,
      },
    ],
    killers: [PARTS, CHANGES, SCHEDULES],
  },
  {
    name: '13 a new leader may propose a configuration change at once',
    rule: 'R50',
    patches: [
      {
        file: 'raft/core/membership.ts',
        old: `return state.log.appliedIndex >= state.termStartIndex - 1 && hasCommittedInTerm(state);`,
        new: `return state.role === 'leader' || hasCommittedInTerm(state);`,
      },
    ],
    killers: [MEMBERSHIP, SINGLE, CHANGES, SCHEDULES],
  },
  {
    name: '13b a second change before the first is applied',
    rule: 'R51',
    patches: [
      {
        file: 'raft/core/membership.ts',
        old: `return state.confChangeIndex > state.log.appliedIndex;`,
        new: `return state.confChangeIndex > state.log.commitIndex;`,
      },
    ],
    killers: [MEMBERSHIP, SINGLE, CHANGES, SCHEDULES],
  },
  {
    name: '14 a pre-vote raises the term',
    rule: 'R4',
    patches: [
      {
        file: 'raft/core/step.ts',
        old: `      return !isRefusedByLease(state, message);`,
        new:
          `      if (isRefusedByLease(state, message)) return false;\n` +
          `      becomeFollower(state, message.term, undefined);\n` +
          `      return true;`,
      },
    ],
    killers: [PAPER, SCRIPTS, SCHEDULES, sim()],
  },
  {
    name: '15 a removed leader keeps leading',
    rule: 'R54',
    patches: [
      {
        file: 'raft/core/apply-conf-change.ts',
        old: `if (!state.tracker.isVoter(id)) {`,
        new: `if (!state.tracker.isVoter(id) && state.role !== 'leader') {`,
      },
    ],
    killers: [MEMBERSHIP, JOINT, CHANGES, SCHEDULES],
  },
  {
    name: 'the vote of a learner counts',
    rule: 'R53',
    patches: [
      {
        file: 'raft/core/tracker.ts',
        old: `return this.voters.incoming.includes(id) || this.voters.outgoing.includes(id);`,
        new: `return this.#progress.has(id);`,
      },
    ],
    killers: [PARTS, CHANGES, SCHEDULES],
  },
  {
    name: 'a second vote in a term',
    rule: 'R1',
    patches: [
      {
        file: 'raft/core/election.ts',
        old: `if (state.vote !== undefined) return state.vote === candidateId;`,
        new: `if (state.vote === state.config.id) return state.vote === candidateId;`,
      },
    ],
    killers: [PAPER, SCHEDULES, sim()],
  },
  {
    name: 'acknowledgements of an earlier term count',
    rule: 'R26',
    patches: [
      {
        file: 'raft/core/step.ts',
        old: `  if (message.term < state.term) {\n    answerEarlierTerm`,
        new:
          `  if (message.kind === 'appendEntriesResponse' && state.role === 'leader') return true;\n` +
          `  if (message.term < state.term) {\n    answerEarlierTerm`,
      },
    ],
    killers: [PAPER, REPLICATION, SCRIPTS, SCHEDULES, sim()],
  },
  {
    name: 'only what is committed, durable or not, is applied',
    rule: 'R28',
    patches: [
      {
        file: 'raft/core/raft-log.ts',
        old: `return Math.min(this.commitIndex, this.stableIndex) as Index;`,
        new: `return this.commitIndex;`,
      },
    ],
    killers: [REPLICATION, LOG, SCHEDULES, sim()],
  },
  {
    name: '30 an id of 64 bits passes through a double',
    rule: 'R90',
    patches: [
      {
        file: 'base/encoding/hex-id.ts',
        old: `  return hexSlice.call(bytes, offset, offset + 8);`,
        new:
          `  const rounded = Number(\`0x\${hexSlice.call(bytes, offset, offset + 8)}\`);\n` +
          `  return BigInt(rounded).toString(16).padStart(16, '0').slice(-16);`,
      },
    ],
    killers: [BASE],
  },
  {
    name: 'the log is released up to what is applied, durable or not',
    rule: 'R40',
    patches: [
      {
        file: 'raft/node/catch-up.ts',
        old: `stateMachine.durableAppliedIndex(),`,
        new: `stateMachine.applied().index,`,
      },
    ],
    killers: [RETENTION, NODE, sim()],
  },
  {
    name: 'a snapshot throws away what the log holds behind it',
    rule: 'R41',
    patches: [
      {
        file: 'raft/core/snapshot.ts',
        old: `  } else if (log.holds(meta)) {`,
        new: `  } else if (log.holds(meta) && meta.index === log.commitIndex) {`,
      },
    ],
    killers: [CORE_SNAPSHOT, SCHEDULES, sim()],
  },
  {
    name: 'the log has its mark before the state was switched',
    rule: 'R43',
    patches: [
      {
        file: 'raft/node/snapshot-install.ts',
        old: `      () => stateMachine.install(meta),\n` + `      () => wal.installSnapshot(meta),`,
        new: `      () => wal.installSnapshot(meta),\n` + `      () => stateMachine.install(meta),`,
      },
    ],
    killers: [NODE_SNAPSHOT, test('store/replica/snapshots/snapshot-crash'), sim()],
  },
  {
    name: 'a change is applied by who may forget that it is committed',
    rule: 'R54',
    patches: [
      {
        file: 'raft/node/apply-pipeline.ts',
        old: `    await Promise.race([this.#options.syncCommit(), this.#stopped.promise]);`,
        new: `    await Promise.resolve();`,
      },
    ],
    killers: [NODE_SNAPSHOT],
  },
  {
    name: 'a backlog is applied without a pause',
    rule: 'R92',
    patches: [{ file: 'raft/node/apply-pipeline.ts', old: `this.#isPaused = true;`, new: `` }],
    killers: [NODE],
  },
  ...EMBEDDED_MUTANTS,
];
