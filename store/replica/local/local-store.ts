/**
 * A store without a log, in one process, for the in-memory server and for tests.
 * The same code as a replica's, with `LocalProposer` in place of Raft.
 */
import { randomHexId } from '../../../base/encoding/hex-id';
import type { Clock } from '../../../base/ports/clock';
import { nullLogger, type Logger } from '../../../base/ports/logger';
import type { Random } from '../../../base/ports/random';
import type { History } from '../../../raft/core/history';
import { encodeHistory } from '../../../raft/transport/codec';
import type { KvEngine } from '../../engine';
import { StateStore } from '../../state';
import { NO_CACHE, tuningWith } from '../../tuning';
import type { ServedStore } from '../../wire';
import { Applier } from '../applier';
import { assembleStore } from '../assemble-store';
import { databaseBytesOf } from '../maintenance/fill-meter';
import { localMembership } from './local-membership';
import { LocalProposer } from './local-proposer';

/** The dependencies and settings of a local store. The caller still owns the engine. */
export interface LocalStoreOptions {
  readonly engine: KvEngine;
  readonly clock: Clock;
  /** Times the leases; `clock` by default. */
  readonly leaseClock?: Clock | undefined;
  readonly random: Random;
  readonly logger?: Logger;
  readonly clusterId?: string;
  readonly memberId?: string;
  /** How much history is kept; 0 (the default) keeps all. */
  readonly historyKeptMs?: number;
  /** The number of revisions that are kept even if they are older than `historyKeptMs`. */
  readonly historyKeptRevisionsMin?: number | undefined;
  /** How often an idle watch gets progress; every 10 minutes by default. */
  readonly watchProgressMs?: number;
  /** Awaited before each slice of compaction, which on a memory engine waits for nothing else. */
  readonly maintenanceTurn?: (() => Promise<void> | undefined) | undefined;
  /** Called with an error that must end the process (R95). The default throws it. */
  readonly fail?: (error: unknown) => void;
}

/** A running local store. */
export interface LocalStore {
  readonly kv: ServedStore;
  readonly state: StateStore;
  /** Ends all waits and watches, and flushes. */
  close(): Promise<void>;
}

/** There are no elections, but the minimum lease TTL derives from this. */
const ELECTION_TIMEOUT_MS = 500;
/** The memory engine keeps every batch until the next flush, which costs it nothing. */
const FLUSH_BYTES = 1024 * 1024;
const LOCAL_ID = '0000000000000001';

/** Opens a store on `engine`. */
export async function openLocalStore(options: LocalStoreOptions): Promise<LocalStore> {
  const { engine, clock, random, logger = nullLogger } = options;
  const { clusterId = LOCAL_ID, memberId = LOCAL_ID, historyKeptMs = 0 } = options;
  const fail = options.fail ?? rethrow;
  const state = await StateStore.open({
    engine,
    clusterId,
    tuning: tuningWith({ ...NO_CACHE, flushBytes: FLUSH_BYTES }),
    onApplied: (outcome) => applier.visible(outcome),
    wantsPrevious: (key): boolean => assembled.wantsPrevious(key),
  });
  const applier = new Applier({ current: state });
  const proposer = new LocalProposer(memberId, fail);
  const electionId = randomHexId(random.fork('lineage'));
  const assembled = assembleStore({
    state: { current: state },
    applier,
    proposer,
    log: proposer,
    clock,
    leaseClock: options.leaseClock,
    leaseGraceMs: 0,
    random,
    logger,
    memberId,
    incarnation: 1,
    electionTimeoutMs: ELECTION_TIMEOUT_MS,
    historyKeptMs,
    historyKeptRevisionsMin: options.historyKeptRevisionsMin,
    maintenanceTurn: options.maintenanceTurn,
    ...(options.watchProgressMs !== undefined && { watchProgressMs: options.watchProgressMs }),
    history: () => historyOf(electionId),
    askLeader: (ask) => ask(assembled.store.atLeader),
    status: async () => ({
      name: 'local',
      memberId,
      clusterId,
      role: 'leader',
      leaderId: memberId,
      term: proposer.leadership().term,
      commitIndex: state.applied().index,
      appliedIndex: state.applied().index,
      revision: state.revision(),
      databaseBytes: await databaseBytesOf(state),
      address: '',
      alarms: state.alarms(),
      rebuiltMs: 0,
    }),
    transfer: (targetId) =>
      Promise.resolve({
        reason: targetId === memberId ? 'alreadyLeader' : 'noTarget',
        leaderId: memberId,
        term: proposer.leadership().term,
      }),
    membership: () => localMembership(memberId, () => state.applied().index),
    fail,
  });
  proposer.attach(applier);
  assembled.begin(proposer.leadership().term);
  return {
    kv: assembled.store,
    state,
    close: async () => {
      assembled.stop();
      await state.close();
    },
  };
}

/** The store's whole life is one term, by which its backups know each other (S91). */
function historyOf(id: string): Uint8Array {
  const starts = [{ term: 1, index: 0, previousTerm: 0, id }];
  const history = { term: 1, isLeader: true, commitIndex: 0, commitTerm: 0, starts };
  return encodeHistory(history as unknown as History);
}

function rethrow(error: unknown): never {
  throw error;
}
