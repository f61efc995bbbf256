/** Bugs in heartbeat pacing and crash detection. They cost availability or CPU, never safety. */
import { test, type Killer, type Mutant, type Patch } from './mutant';

const PACING = test('raft/core/pacing');
const DETECTION = test('raft/node/failure-detection');
const TRANSPORT = test('raft/transport/crash-detection');

function pacing(name: string, patch: Omit<Patch, 'file'>): Mutant {
  const patches = [{ file: 'raft/core/pacing.ts', ...patch }];
  return { name: `timing: ${name}`, rule: 'R15', patches, killers: [PACING, DETECTION] };
}

function slowLeader(name: string, patch: Patch): Mutant {
  return { name: `timing: ${name}`, rule: 'R11', patches: [patch], killers: [PACING] };
}

function disconnect(name: string, patch: Patch, killer: Killer): Mutant {
  return { name: `timing: ${name}`, rule: 'R14', patches: [patch], killers: [killer] };
}

function election(name: string, patch: Omit<Patch, 'file'>): Mutant {
  return disconnect(name, { file: 'raft/core/election.ts', ...patch }, PACING);
}

function redial(name: string, patch: Omit<Patch, 'file'>): Mutant {
  return disconnect(name, { file: 'raft/transport/peer.ts', ...patch }, TRANSPORT);
}

/** `--only=timing` selects them. */
export const PACING_MUTANTS: readonly Mutant[] = [
  pacing('the leader slows down when one follower has agreed', {
    old: `others.every((id) => pacing.echoes.has(id))`,
    new: `others.some((id) => pacing.echoes.has(id))`,
  }),
  pacing('a follower agrees to slow heartbeats without extending its timeout', {
    old: `  return pacing.graceTicks > 0;`,
    new: `  pacing.graceTicks = 0;\n  return true;`,
  }),
  pacing('old echoes keep a leader quiet', {
    old: `  pacing.echoes.clear();\n  return receivers;`,
    new: `  return receivers;`,
  }),
  pacing('heartbeats slow down under a read lease', {
    old: ` && readMode === 'safe';`,
    new: `;`,
  }),
  pacing('an unacknowledged append replaces a heartbeat', {
    old: `replicatedIndexOf(state, id) > lastIndex;`,
    new: `state.log.lastIndex > lastIndex;`,
  }),
  pacing('the extended timeout outlasts the idle period', {
    old: `  pacing.graceTicks = 0;\n`,
    new: ``,
  }),
  slowLeader('a slow leader gets no more time', {
    file: 'raft/core/election-backoff.ts',
    old: `state.slowLeaderTicks > 0 ? 1 : 0`,
    new: `0`,
  }),
  slowLeader('a leader stays slow forever', {
    file: 'raft/core/election-backoff.ts',
    old: `forgetFailure(state) || hasRecovered`,
    new: `forgetFailure(state)`,
  }),
  slowLeader('the next leader counts as slow too', {
    file: 'raft/core/roles.ts',
    old: `  state.slowLeaderTicks = 0;\n`,
    new: ``,
  }),
  election('losing any peer starts a campaign', {
    old: `if (state.role !== 'follower' || state.leaderId !== id) return;`,
    new: `if (state.role !== 'follower') return;`,
  }),
  election('a disconnect overrides the promise not to vote', {
    old: ` || state.noVoteTicks > 0) return;`,
    new: `) return;`,
  }),
  election('followers that lose the leader together split the vote', {
    old: `  state.isAfterDisconnect = isPreCandidate(state);`,
    new: ``,
  }),
  redial('a connection reset counts as a crash', {
    old: `wasReceiving && !PEER_GONE.includes(reason.code)`,
    new: `false`,
  }),
  redial('a failed redial is not reported', {
    old: `(wasReceiving || this.#isSuspected)`,
    new: `(wasReceiving)`,
  }),
  redial('a proxy that accepts the redial counts as the peer', {
    old: `onOpen: () => link.send(encodeHello(helloTo(id, own))),`,
    new: `onOpen: () => { this.#isSuspected = false; link.send(encodeHello(helloTo(id, own))); },`,
  }),
  redial('a restarted peer counts as the one that was lost', {
    old: `if (this.#inboundIncarnation < this.known.incarnation) this.#reportDisconnected();`,
    new: `if (false) this.#reportDisconnected();`,
  }),
];
