/** Bugs in elections, the log, commit, membership and snapshots. */
import { cluster, sim, test, type Mutant } from './mutant';

const PAPER = test('raft/core/paper');
const RANDOM_SCHEDULE = test('raft/test-support/random-schedule');
const LOG = test('raft/core/log');
const SCRIPTS = test('raft/core/scripts');
const REPLICATION = test('raft/core/replication');

/** Each lets Raft lose or change a committed entry. */
export const RAFT_MUTANTS: readonly Mutant[] = [
  {
    name: 'a vote is answered before its sync',
    rule: 'R1',
    patches: [
      {
        file: 'raft/node/append-pipeline.ts',
        old: `    const isSplit = wal.reserve`,
        new:
          `    this.#deliver(messagesAfterAppend.filter(isVote));\n` +
          `    const isSplit = wal.reserve`,
      },
    ],
    killers: [sim(), cluster('cut-at-election')],
  },
  {
    name: 'every promise leaves before its sync',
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
    killers: [test('raft/node/raft-node'), sim(), cluster('cut-at-election')],
  },
  {
    name: 'a new term alone is not persisted',
    rule: 'R1',
    patches: [
      {
        file: 'raft/core/collect.ts',
        old: `return before.term !== now.term || before.vote !== now.vote;`,
        new: `return before.vote !== now.vote && now.vote !== undefined;`,
      },
    ],
    killers: [test('raft/core/parts'), PAPER, RANDOM_SCHEDULE, sim()],
  },
  {
    name: 'votes compare lastIndex before lastTerm',
    rule: 'R3',
    patches: [
      {
        file: 'raft/core/position.ts',
        old: `last.term > own.term || (last.term === own.term && last.index >= own.index)`,
        new: `last.index > own.index || (last.index === own.index && last.term >= own.term)`,
      },
    ],
    killers: [LOG, PAPER, RANDOM_SCHEDULE, sim()],
  },
  {
    name: 'entries of earlier terms are committed by counting',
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
    name: 'every append cuts the log behind it',
    rule: 'R22',
    patches: [
      {
        file: 'raft/core/raft-log.ts',
        old: `const conflict = this.findConflict(entries);`,
        new: `const conflict = entries[0]?.index;`,
      },
    ],
    killers: [LOG, PAPER, SCRIPTS, RANDOM_SCHEDULE, sim()],
  },
  {
    name: 'commitIndex = min(leaderCommit, own lastIndex)',
    rule: 'R23',
    patches: [
      {
        file: 'raft/core/replication.ts',
        old: `Math.min(message.commitIndex, matchIndex)`,
        new: `Math.min(message.commitIndex, log.lastIndex)`,
      },
    ],
    killers: [PAPER, REPLICATION, SCRIPTS, RANDOM_SCHEDULE, sim()],
  },
  {
    name: 'a leader counts itself before its own sync',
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
    killers: [PAPER, REPLICATION, RANDOM_SCHEDULE, sim()],
  },
  {
    name: 'acknowledgements of an earlier term count',
    rule: 'R26',
    patches: [
      {
        file: 'raft/core/step.ts',
        old: `  if (message.term < state.term) {\n    answerEarlierTerm`,
        new:
          `  if (message.kind === 'appendEntriesResponse' && state.role === 'leader') ` +
          `return true;\n` +
          `  if (message.term < state.term) {\n    answerEarlierTerm`,
      },
    ],
    killers: [PAPER, REPLICATION, SCRIPTS, RANDOM_SCHEDULE, sim()],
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
    killers: [REPLICATION, LOG, RANDOM_SCHEDULE, sim()],
  },
  {
    name: 'the incoming half alone decides',
    rule: 'R53',
    patches: [
      {
        file: 'raft/core/quorum.ts',
        old: `  return Math.min(incoming, majorityReached(voters.outgoing, reached));`,
        new: `  return incoming;`,
      },
    ],
    killers: [test('raft/core/parts'), test('raft/core/conf-change'), RANDOM_SCHEDULE],
  },
  {
    name: 'a new leader may propose a configuration change at once',
    rule: 'R50',
    patches: [
      {
        file: 'raft/core/membership.ts',
        old:
          `return state.log.appliedIndex >= state.termStartIndex - 1 && ` +
          `hasCommittedInTerm(state);`,
        new: `return state.role === 'leader' || hasCommittedInTerm(state);`,
      },
    ],
    killers: [
      test('raft/core/membership'),
      test('raft/core/single-change'),
      test('raft/core/conf-change'),
      RANDOM_SCHEDULE,
    ],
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
    killers: [test('raft/node/log-retention'), test('raft/node/raft-node'), sim()],
  },
  {
    name: 'embedded: the log is released beyond the snapshot file',
    rule: 'R40',
    patches: [
      {
        file: 'raft/embedded/program-machine.ts',
        old: `    return this.snapshots.durable.meta.index;`,
        new: `    return this.#applied.index;`,
      },
    ],
    killers: [test('raft/embedded/embedded')],
  },
  {
    name: 'the log has its mark before the state was switched',
    rule: 'R43',
    patches: [
      {
        file: 'raft/node/snapshot-install.ts',
        old: `      () => stateMachine.install(meta),\n      () => wal.installSnapshot(meta),`,
        new: `      () => wal.installSnapshot(meta),\n      () => stateMachine.install(meta),`,
      },
    ],
    killers: [test('raft/node/snapshot'), test('store/replica/snapshots/snapshot-crash'), sim()],
  },
];
