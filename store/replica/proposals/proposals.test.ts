/**
 * Unit tests of a replica's parts against a scripted proposer: proposal retries and unknown
 * outcomes (S26), ReadIndex rounds (R80, R83), and the compactor.
 */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { KeelsonError } from '../../../base/error';
import { nullLogger } from '../../../base/ports/logger';
import { Simulator } from '../../../base/test-support/simulator';
import {
  raftError,
  simpleConfState,
  type Entry,
  type Index,
  type MemberId,
  type Term,
} from '../../../raft';
import {
  decodeFencedProposal,
  encodeFencedProposal,
  withFence,
  LinearizableRead,
} from '../../../raft/service';
import { encodeCommand, type CommandBody, type CommandResult } from '../../command';
import { MemoryEngine } from '../../engine';
import type { Revision } from '../../kv';
import { StateStore } from '../../state';
import { ScriptedProposer } from '../../test-support/scripted-proposer';
import { Applier } from '../applier';
import { AutoCompactor } from '../maintenance/auto-compactor';
import { ProposerHealth } from '../leader-health';
import { encodeFencedCommand } from './fenced-command';
import { createError, toStoreError } from './create-error';
import { PendingProposals } from './pending-proposals';

const PUT: CommandBody = {
  kind: 'put',
  key: utf8('k'),
  value: utf8('v'),
  leaseId: '0000000000000000',
  withPrevious: false,
};
const DONE: CommandResult = { kind: 'put', revision: 2 as Revision, previous: undefined };

function proposals(seed: string) {
  const simulator = new Simulator(seed);
  const { clock } = simulator.process('member');
  const proposer = new ScriptedProposer();
  const memberId = '0000000000000001';
  const pending = new PendingProposals({
    proposer,
    clock,
    memberId,
    incarnation: 1,
    deadlineMs: 6_000,
    state: undefined as never,
    checked: (read) => read,
  });
  return { simulator, proposer, pending };
}

async function codeOf(promise: Promise<unknown>): Promise<string> {
  const error = await promise.catch((error: unknown) => error);
  return error instanceof KeelsonError ? `${error.code} ${error.outcome}` : 'no failure';
}

t.test('the fence of a proposal survives the log', (t) => {
  for (const term of [0, 1, 127, 128, 2 ** 40]) {
    const data = encodeFencedProposal(term, utf8('command'));
    const { start } = decodeFencedProposal(data);
    t.equal(decodeFencedProposal(data).term, term);
    t.same(data.subarray(start), utf8('command'));
    t.same(withFence(data, 9), Uint8Array.of(9, ...utf8('command')));
    const requestId = { memberId: '0000000000000001', incarnation: 1, counter: term };
    const bytes = encodeCommand({ ...PUT, requestId });
    t.equal(
      Buffer.compare(encodeFencedCommand(term, requestId, PUT), encodeFencedProposal(term, bytes)),
      0,
    );
  }
  t.throws(() => decodeFencedProposal(Uint8Array.of(0x80)), RangeError);
  t.end();
});

t.test('a command of another term than its entry has no effect, on any member (S26)', async (t) => {
  const heard: string[] = [];
  const requestId = { memberId: '0000000000000001', incarnation: 1, counter: 7 };
  const data = (term: number): Uint8Array =>
    encodeFencedProposal(term, encodeCommand({ ...PUT, requestId }));
  const state: StateStore = await StateStore.open({
    engine: new MemoryEngine(),
    clusterId: '00000000000000c1',
    onApplied: (outcome) => applier.visible(outcome),
  });
  const applier = new Applier({ current: state });
  applier.attach({
    onOutcome: ({ revision }) => heard.push(`outcome ${revision}`),
    onCommand: (_command, { kind }) => heard.push(`command ${kind}`),
    onFencedOut: (command, term) => heard.push(`out ${command.requestId.counter} of ${term}`),
    onTerm: (term) => heard.push(`term ${term}`),
    onApplied: (index) => heard.push(`applied ${index}`),
    onInstalled: (index) => heard.push(`installed ${index}`),
  });
  const confState = simpleConfState([requestId.memberId as MemberId]);
  const entry = (index: number, term: number, bytes: Uint8Array): Entry => ({
    index: index as Index,
    term: term as Term,
    kind: 'normal',
    data: bytes,
  });
  await applier.apply([entry(1, 4, new Uint8Array(0)), entry(2, 4, data(3))], confState);
  t.same(heard.splice(0), ['outcome 1', 'out 7 of 3', 'term 4', 'applied 2']);
  await applier.apply([entry(3, 4, data(4)), entry(4, 5, data(4))], confState);
  t.same(heard.splice(0), ['outcome 2', 'command put', 'out 7 of 4', 'term 5', 'applied 4']);
  const unknown = entry(5, 5, encodeFencedProposal(5, Uint8Array.of(0xff)));
  t.throws(() => applier.apply([unknown], confState), { code: 'STORE_CORRUPT' });
  t.equal(applier.applied().index, 4, 'what is not understood is not passed over');
});

t.test('a proposal is retried only when it was definitely not applied', async (t) => {
  const { simulator, proposer, pending } = proposals('again');
  const written = pending.submit(PUT);
  t.equal(proposer.proposed.length, 1);
  t.equal(proposer.proposed[0]?.term, 3);
  proposer.change({ term: 4, isLeader: false, leaderId: 'other' });
  await simulator.runFor(500);
  t.equal(proposer.proposed.length, 1, 'a new leader alone proves nothing: it may be in the log');
  pending.termApplied(4);
  t.equal(proposer.proposed.length, 2, 'an applied entry of its term does');
  t.equal(proposer.proposed[1]?.term, 4);
  const counter = proposer.proposed[1]?.command.requestId.counter ?? 0;
  pending.fencedOut(counter, 3);
  t.equal(proposer.proposed.length, 2, 'the late copy of the first attempt changes nothing');
  pending.fencedOut(counter, 4);
  t.equal(proposer.proposed.length, 3, 'that of the present attempt does');
  pending.applied(counter, DONE);
  t.equal(await written, DONE);
  pending.applied(counter, DONE);
  t.equal(pending.size, 0);
});

t.test('a timed-out proposal has an unknown outcome, unless it reached no log', async (t) => {
  const { simulator, proposer, pending } = proposals('deadline');
  const unknown = codeOf(pending.submit(PUT));
  proposer.change({ term: 4, isLeader: false, leaderId: undefined });
  const none = codeOf(pending.submit(PUT));
  t.equal(await simulator.runUntilSettled(unknown), 'STORE_TIMEOUT unknown');
  t.equal(await simulator.runUntilSettled(none), 'RAFT_NO_LEADER none');
  t.equal(proposer.proposed.length, 1);
  proposer.change({ term: 5, isLeader: false, leaderId: 'x' });
  proposer.refusal = raftError('RAFT_PROPOSAL_DROPPED', 'too much waits');
  const late = pending.submit(PUT);
  await simulator.runFor(300);
  proposer.refusal = undefined;
  await simulator.runFor(100);
  t.equal(proposer.proposed.length, 2, 'a refused one is tried again while there is time');
  pending.applied(proposer.proposed[1]?.command.requestId.counter ?? 0, DONE);
  t.equal(await late, DONE);
  const handedOver = codeOf(pending.submit(PUT));
  pending.stop();
  t.equal(await handedOver, 'STORE_TIMEOUT unknown');
  t.equal(await codeOf(pending.submit(PUT)), 'STORE_STOPPED none');
});

t.test('a ReadIndex round serves only reads that arrived before it began', async (t) => {
  const simulator = new Simulator('rounds');
  const { clock } = simulator.process('member');
  const proposer = new ScriptedProposer();
  let applied = 10;
  const reads = new LinearizableRead({
    proposer,
    clock,
    appliedIndex: () => applied,
    deadlineMs: 3_000,
    roundTimeoutMs: 500,
    createError,
    convertError: toStoreError,
  });
  const done: string[] = [];
  const read = (name: string): void => void reads.confirm().then(() => done.push(name));
  read('a');
  read('b');
  await simulator.runFor(1);
  t.equal(proposer.asked.length, 1, 'one question for a turn');
  read('c');
  await simulator.runFor(1);
  t.equal(proposer.asked.length, 1, 'one at a time');
  proposer.asked[0]?.resolve(12);
  await simulator.runFor(1);
  t.same(done, [], 'confirmed, not applied');
  t.equal(proposer.asked.length, 2, 'who came later gets another round');
  applied = 12;
  reads.applied(12);
  await simulator.runFor(1);
  t.same(done, ['a', 'b']);
  proposer.asked[1]?.reject(raftError('RAFT_LEADER_CHANGED', 'the leader changed'));
  await simulator.runFor(50);
  t.equal(proposer.asked.length, 3, 'asked again under the new leader (R83)');
  await simulator.runFor(600);
  t.equal(proposer.asked.length, 4, 'asked again when the answer is lost');
  proposer.asked[2]?.resolve(12);
  await simulator.runFor(1);
  t.same(done, ['a', 'b'], 'a late answer does not end the next round');
  proposer.asked[3]?.resolve(12);
  await simulator.runFor(1);
  t.same(done, ['a', 'b', 'c']);
  const failed = codeOf(reads.confirm());
  await simulator.runFor(4_000);
  t.equal(await failed, 'STORE_TIMEOUT unknown', 'not the error that an earlier read met');
  const rejected = codeOf(reads.confirm());
  await simulator.runFor(1);
  proposer.asked.at(-1)?.reject(raftError('RAFT_LEADER_CHANGED', 'the leader changed'));
  await simulator.runFor(1_000);
  const overlapping = codeOf(reads.confirm());
  await simulator.runFor(4_000);
  t.equal(await rejected, 'RAFT_LEADER_CHANGED unknown', 'but one that it met itself');
  t.equal(await overlapping, 'STORE_TIMEOUT unknown', 'and not a read that began later');
  const behind: Promise<string>[] = [];
  for (let i = 0; i < 2; i++) {
    behind.push(codeOf(reads.confirm()));
    await simulator.runFor(1_000);
    proposer.asked.at(-1)?.resolve(13);
  }
  await simulator.runFor(4_000);
  const late = 'STORE_TIMEOUT unknown';
  t.same(await Promise.all(behind), [late, late], 'also for those that are not applied');
  const stopped = codeOf(reads.confirm());
  reads.stop();
  t.equal(await stopped, 'STORE_STOPPED none');
});

t.test('the compactor honors its retention, and only the leader proposes', async (t) => {
  const simulator = new Simulator('compactor');
  const { clock } = simulator.process('member');
  let revision = 1 as Revision;
  let compacted = 0 as Revision;
  let isLeader = false;
  const proposed: number[] = [];
  const compactor = new AutoCompactor({
    clock,
    keptMs: 10_000,
    logger: nullLogger,
    isLeader: () => isLeader,
    revision: () => revision,
    compactRevision: () => compacted,
    compact: (target) => {
      proposed.push(target);
      compacted = target;
      return Promise.resolve();
    },
    fail: (error) => t.fail(String(error)),
  });
  for (let second = 1; second <= 20; second++) {
    await simulator.runFor(1_000);
    revision = (second * 10) as Revision;
  }
  t.same(proposed, [], 'a follower only takes notes');
  isLeader = true;
  await simulator.runFor(1_100);
  t.equal(proposed.length, 1);
  t.ok(proposed[0]! >= 90 && proposed[0]! <= 110, `what was current 10 s ago: ${proposed[0]}`);
  revision = 200 as Revision;
  await simulator.runFor(30_000);
  t.equal(proposed.at(-1), 200, 'without new writes it stops at the last revision');
  const count = proposed.length;
  await simulator.runFor(30_000);
  t.equal(proposed.length, count);
  compactor.stop();
});

t.test(
  'clients learn of a leader at once, of its loss after three election timeouts (S53)',
  async (t) => {
    const simulator = new Simulator('health');
    const { clock } = simulator.process('member');
    const proposer = new ScriptedProposer();
    const health = new ProposerHealth(proposer, clock, 200);
    const heard: boolean[] = [];
    health.onChange((hasLeader) => heard.push(hasLeader));
    proposer.change({ term: 4, isLeader: false, leaderId: undefined });
    await simulator.runFor(500);
    proposer.change({ term: 5, isLeader: false, leaderId: 'other' });
    await simulator.runFor(1_000);
    t.same(heard, [], 'an election is no news');
    proposer.change({ term: 6, isLeader: false, leaderId: undefined });
    await simulator.runFor(601);
    t.same(heard, [false]);
    proposer.change({ term: 7, isLeader: true, leaderId: 'me' });
    t.same(heard, [false, true]);
    health.stop();
  },
);
