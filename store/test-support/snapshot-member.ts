/**
 * One member without Raft: its state, its applier and its store, to which a test gives entries and
 * snapshots by hand. Its engine set outlives it.
 */
import { bytesId, utf8 } from '../../base/encoding/bytes';
import { nullLogger } from '../../base/ports/logger';
import { SeededRandom } from '../../base/ports/random';
import { Simulator } from '../../base/test-support/simulator';
import type { Entry, Index, MemberId, SnapshotMeta, Term } from '../../raft';
import { simpleConfState } from '../../raft';
import type { CommandBody } from '../command';
import { MemoryEngineSet, type EngineSet } from '../engine';
import type { MemberStatus, TransferResult } from '../member-status';
import type { Membership } from '../membership';
import { Applier } from '../replica/applier';
import { assembleStore, type AssembledStore } from '../replica/assemble-store';
import { encodeFencedCommand } from '../replica/proposals/fenced-command';
import { ReplicaState, type ReplicaStateOptions } from '../replica/replica-state';
import { tuningWith, type StoreTuning } from '../tuning';
import { ScriptedProposer } from './scripted-proposer';

/** All keys. */
export const ALL = { start: new Uint8Array(0), end: undefined };
/** The cluster of all of them. */
export const CLUSTER = '00000000000000c1';
const MEMBERS = ['0000000000000001', '0000000000000002', '0000000000000003'] as MemberId[];
/** The configuration of the three test members. */
export const CONF = simpleConfState(MEMBERS);

/** A member sends records, unless `filesBytesMin` says otherwise. */
export type MemberOptions = Partial<Omit<ReplicaStateOptions['store'], 'tuning'>> & {
  readonly tuning?: Partial<StoreTuning>;
};

/** A member as a test drives it. */
export class SnapshotMember<Engines extends EngineSet = EngineSet> {
  readonly engines: Engines;
  readonly state: ReplicaState;
  readonly applier: Applier;
  readonly proposer = new ScriptedProposer({ term: 1, isLeader: false, leaderId: MEMBERS[0] });
  readonly assembled: AssembledStore;
  /** Errors that would have ended the process. */
  readonly failures: unknown[];
  readonly simulator: Simulator;

  static async open<Engines extends EngineSet>(
    engines: Engines,
    { tuning, ...options }: MemberOptions = {},
  ): Promise<SnapshotMember<Engines>> {
    const opened: { member?: SnapshotMember<Engines> } = {};
    const failures: unknown[] = [];
    const state = await ReplicaState.open({
      engines,
      engine: await engines.open(),
      store: {
        clusterId: CLUSTER,
        onApplied: (outcome) => opened.member?.applier.visible(outcome),
        tuning: tuningWith({ filesBytesMin: Infinity, ...tuning }),
        ...options,
      },
      random: new SeededRandom(engines.location),
      onDamage: (error) => failures.push(error),
    });
    opened.member = new SnapshotMember(engines, state, failures);
    return opened.member;
  }

  private constructor(engines: Engines, state: ReplicaState, failures: unknown[]) {
    this.engines = engines;
    this.state = state;
    this.failures = failures;
    this.simulator = new Simulator(engines.location);
    const fail = (error: unknown): number => failures.push(error);
    this.applier = new Applier(state);
    this.assembled = assembleStore({
      state,
      applier: this.applier,
      proposer: this.proposer,
      log: { entriesAfter: () => [], append: () => undefined, commitIndex: () => 0 },
      clock: this.simulator.process('member').clock,
      random: this.simulator.random,
      logger: nullLogger,
      memberId: MEMBERS[1] as string,
      incarnation: 1,
      electionTimeoutMs: 500,
      historyKeptMs: 0,
      askLeader: () => Promise.reject(new Error('no leader')),
      status: () => Promise.resolve({} as MemberStatus),
      transfer: () => Promise.resolve({} as TransferResult),
      membership: () => ({}) as Membership,
      fail,
    });
  }

  get store(): AssembledStore['store'] {
    return this.assembled.store;
  }

  /** Applies commands as the next entries, in one batch. */
  async apply(...bodies: readonly CommandBody[]): Promise<void> {
    await this.applier.apply(entries(this.state.current.applied().index, bodies), CONF);
  }

  /** Sends what is applied here to `to`, whole; nothing is installed yet. */
  async send(to: SnapshotMember, pieceBytes = 700): Promise<SnapshotMeta> {
    const snapshot = await this.applier.snapshot();
    try {
      const sink = await to.applier.receive(snapshot.id, snapshot.meta, snapshot.header);
      for (;;) {
        const piece = await snapshot.next(pieceBytes);
        if (piece === undefined) break;
        await sink.write(piece);
      }
      await sink.finish();
    } finally {
      snapshot.close();
    }
    return snapshot.meta;
  }

  /** Installs what was received. */
  async install(meta: SnapshotMeta): Promise<void> {
    await this.applier.install(meta);
    await this.applier.installed();
  }
}

/** Entries of term 1 with these commands, after `index`. */
export function entries(index: number, bodies: readonly CommandBody[]): Entry[] {
  return bodies.map((body, i) => {
    const requestId = { memberId: MEMBERS[0] as string, incarnation: 1, counter: index + i + 1 };
    const data = encodeFencedCommand(1, requestId, body);
    return { index: (index + i + 1) as Index, term: 1 as Term, kind: 'normal', data };
  });
}

/** A put. */
export function put(key: string, value: string, leaseId = '0000000000000000'): CommandBody {
  return { kind: 'put', key: utf8(key), value: utf8(value), leaseId, withPrevious: false };
}

/** Random commands like those of a busy cluster. */
export function commands(random: SeededRandom, count: number): CommandBody[] {
  return Array.from({ length: count }, (_, i): CommandBody => {
    const key = random.pick(['a', 'b', 'c', 'd', 'e']);
    if (i % 97 === 5) return { kind: 'leaseGrant', leaseId: id(i), ttlSeconds: 60 };
    if (i % 97 === 50) return { kind: 'leaseRevoke', leaseId: id(i - 45 - 97) };
    if (i % 97 > 90) return put(`leased ${i}`, String(i), id(i - (i % 97) + 5));
    return put(key, String(i));
  });
}

function id(n: number): string {
  return Math.max(n, 0).toString(16).padStart(16, '0');
}

/** Applies them, 50 to a batch. */
export async function applyAll(member: SnapshotMember, all: readonly CommandBody[]): Promise<void> {
  for (let i = 0; i < all.length; i += 50) await member.apply(...all.slice(i, i + 50));
}

/** A source with many entries, and a member that was away since the first 100. */
export async function snapshotWorld(
  name: string,
  count = 600,
  options: MemberOptions = {},
): Promise<{ source: SnapshotMember<MemoryEngineSet>; away: SnapshotMember<MemoryEngineSet> }> {
  const random = new SeededRandom(name);
  const all = commands(random, count);
  const source = await SnapshotMember.open(
    new MemoryEngineSet({ location: `${name} source` }),
    options,
  );
  const away = await SnapshotMember.open(
    new MemoryEngineSet({ location: `${name} away` }),
    options,
  );
  await applyAll(source, all);
  await applyAll(away, all.slice(0, 100));
  return { source, away };
}

/** A string that is equal for members with equal state. */
export async function hashOf(member: SnapshotMember): Promise<string> {
  const { keyValues } = await member.state.current.ranges.list(ALL);
  return JSON.stringify([
    member.state.current.applied(),
    member.state.current.revision(),
    keyValues.map((pair) => ({ ...pair, key: bytesId(pair.key), value: bytesId(pair.value) })),
  ]);
}
