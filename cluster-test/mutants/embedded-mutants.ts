/** Bugs in `startRaftNode`. */
import { test, type Killer, type Mutant } from './mutant';

const BASICS = test('raft/embedded/embedded');
const DIVERGENCE = test('raft/embedded/divergence');
const SNAPSHOTS = test('raft/embedded/snapshots');
const CODEC = test('raft/embedded/state-codec');
const SIMULATOR = test('cluster-test/simulator/embedded/embedded-sim');

/** Makes mutants of one file of `raft/embedded`. */
function mutantsOf(module: string, rule: string, killer: Killer) {
  const file = `raft/embedded/${module}.ts`;
  return (name: string, old: string, next: string): Mutant => ({
    name: `embedded: ${name}`,
    rule,
    patches: [{ file, old, new: next }],
    killers: [killer],
  });
}

function verdict(name: string, old: string, next: string): Mutant {
  return {
    name: `peer verdict: ${name}`,
    rule: 'R66',
    patches: [{ file: 'runtime/library/raft/peer-verdict.ts', old, new: next }],
    killers: [test('runtime/library/raft/peer-verdict')],
  };
}

function sameUser(name: string, file: string, old: string, next: string): Mutant {
  return {
    name: `same user: ${name}`,
    rule: 'N14',
    patches: [{ file: `base/node/${file}.ts`, old, new: next }],
    killers: [test('base/node/same-user/same-user')],
  };
}

const proposals = mutantsOf('program-machine', 'S26', BASICS);
const outcomes = mutantsOf('program-machine', 'R96', DIVERGENCE);
const agreement = mutantsOf('agreement', 'R96', DIVERGENCE);
const gate = mutantsOf('agreement-gate', 'R96', DIVERGENCE);
const survey = mutantsOf('state-survey', 'R49', CODEC);
const codec = mutantsOf('state-codec', 'R49', CODEC);

/** `--only=embedded` selects them. */
export const EMBEDDED_MUTANTS: readonly Mutant[] = [
  sameUser("a closed socket is root's", 'same-user/proc-table', "inode === '0'", 'false'),
  sameUser('a dial trusts any listener', 'ws-network', 'guard === undefined', 'true'),
  proposals(
    'a command is applied in a later term than it was offered in',
    `if (fence !== term) {`,
    `if (false) {`,
  ),
  proposals(
    "a command of an earlier start resolves today's proposal",
    ` && incarnation === identity.incarnation;`,
    `;`,
  ),
  mutantsOf('program-machine', 'R40', BASICS)(
    'the log is released beyond the snapshot file',
    `    return this.snapshots.durable.meta.index;`,
    `    return this.#applied.index;`,
  ),
  mutantsOf('join-parts', 'R81', BASICS)(
    'a read is served without a quorum',
    `    await reads.confirm();\n`,
    ``,
  ),
  mutantsOf('submit', 'S26', BASICS)(
    'an aborted proposal is still retried',
    `proposals.withdraw(request);`,
    `request > 0;`,
  ),
  outcomes('a withheld result is proposed again', `    waiting.withhold(counter);\n`, ``),
  outcomes(
    'a snapshot forgets the outcomes',
    `outcomes ?? { since: meta.index, throws: [] }`,
    `{ since: meta.index, throws: [] }`,
  ),
  mutantsOf('program-machine', 'R96', SIMULATOR)(
    'a snapshot is taken of a disputed state',
    `(query, deadlineMs) => owner.gate.whenAgreed(query, deadlineMs)`,
    `async (query) => await query()`,
  ),
  mutantsOf('agreement-gate', 'R96', SIMULATOR)(
    'a result is released before a majority agrees',
    `({ index }) => index > this.#agreed`,
    `() => false`,
  ),
  gate(
    'a query runs on a disputed state',
    `else if (this.#isAgreed()) run();`,
    `else if (true) run();`,
  ),
  gate('a read waits behind endless writes', `this.#queries.length === 0 ||`, `true ||`),
  agreement(
    'half of the voters are a majority',
    `[Math.floor(indexes.length / 2)]`,
    `[Math.floor((indexes.length - 1) / 2)]`,
  ),
  agreement(
    'a tie stops no member',
    `2 * others.length >= voters.length`,
    `2 * others.length > voters.length`,
  ),
  agreement(
    'a partial report is taken for the whole',
    `firstOmitted === undefined ? this.#applied : firstOmitted - 1`,
    `this.#applied`,
  ),
  agreement(
    "a peer's majority is not believed",
    `Math.min(matched, report.agreed)`,
    `Math.min(matched, 0)`,
  ),
  mutantsOf('agreement', 'R96', test('raft/embedded/agreement'))(
    'a report with a gap is compared',
    ` || report.from > start`,
    ``,
  ),
  mutantsOf('leader-changes', 'R96', DIVERGENCE)(
    'a learner is promoted before it agrees',
    `!(await reachesOwnState(parts, memberId))`,
    `false`,
  ),
  mutantsOf('snapshot-keeper', 'R47', SNAPSHOTS)(
    'a transfer serializes the state',
    `whenAgreed(() => undefined, giveUpMs)`,
    `whenAgreed(() => this.save(), giveUpMs)`,
  ),
  mutantsOf('snapshot-keeper', 'R96', SNAPSHOTS)(
    'a transfer waits for the agreement of its receiver',
    `whenAgreed(() => undefined, giveUpMs)`,
    `whenAgreed(() => undefined)`,
  ),
  mutantsOf('snapshot-keeper', 'R96', DIVERGENCE)(
    'a disputed file is sent',
    `this.#owner.disputedIndex() <= meta.index`,
    `false`,
  ),
  mutantsOf('snapshot-file', 'R47', SNAPSHOTS)(
    'a corrupt file is sent',
    `crc !== viewOf(prefix).getUint32(CRC_AT)`,
    `false`,
  ),
  mutantsOf('snapshot-keeper', 'R48', SNAPSHOTS)(
    'a failed snapshot releases the log',
    `      this.#failure = describeThrown(cause);`,
    `      this.#failure = describeThrown(cause);\n      this.#durable = { ...this.#durable, meta: { ...this.#durable.meta, index: 40 } };`,
  ),
  survey(
    'a shared reference is saved as JSON',
    `this.#exceedJson(() => 'a shared reference');`,
    ``,
  ),
  codec('a shared reference behind a proxy is lost', `hasSharing(state) ?`, `false ?`),
  survey('negative zero is saved as JSON', ` || Object.is(value, -0)`, ``),
  codec('an object gains a prototype', `Object.setPrototypeOf(each, null);`, `void each;`),
  codec(
    'a typed array is a view on the snapshot',
    `new CopyingDeserializer(`,
    `new DefaultDeserializer(`,
  ),
  verdict(
    'a sole founder serves before its peers can dial it',
    `wait(mustListen ?`,
    `wait(false ?`,
  ),
  verdict('several founders do not listen', `voterCount() > 0 &&`, `false &&`),
  verdict('an election makes empty founders safe', `!isStarting && !hasData()`, `false`),
  verdict('an old copy needs a majority', `if (network.isOldCopy) return true;`, ``),
  verdict('learners count as voters', `.filter(isVoterAt)`, ``),
  verdict('a rejection is forgotten', `if (saved !== undefined) throw`, `if (saved === '') throw`),
  verdict('one stale peer stops a member', `Math.max(1, voters / 2)`, `0`),
  verdict('a caller of another cluster is ignored', `network.foreignCaller !== undefined`, `false`),
  {
    name: 'members are accepted without bootstrap or join',
    rule: 'R66',
    patches: [
      {
        file: 'runtime/library/raft/options.ts',
        old: `bootstrap !== undefined ||`,
        new: `true ||`,
      },
    ],
    killers: [test('runtime/library/lost-directory')],
  },
  {
    name: 'an empty directory founds a cluster without bootstrap',
    rule: 'R66',
    patches: [
      { file: 'raft/embedded/open-directory.ts', old: `options.mustExist === true`, new: `false` },
    ],
    killers: [test('runtime/library/lost-directory')],
  },
];
