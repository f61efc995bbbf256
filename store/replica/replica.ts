/**
 * One replica: Raft, the state and the wire, assembled from injected parts. Production, the
 * simulator and the tests run this same assembly; only what is injected differs.
 *
 *   peers   ─┐                ┌─ PeerTransport ─ RaftNode ─ Applier ─ ReplicaState ─ engines
 *            ├─ one address ──┤                     │          │
 *   clients ─┘                └─ KvServer ── ReplicatedStore ──┘
 */
import { delay } from '../../base/ports/clock';
import { nullLogger } from '../../base/ports/logger';
import type { LinkHandler, Listener } from '../../base/ports/network';
import {
  simpleConfState,
  type Index,
  type MemberId,
  type SnapshotMeta,
  type Wal,
} from '../../raft';
import type { History } from '../../raft/core/history';
import { peersOf } from '../../raft/service';
import { isRejection, requireNotRejected, saveRejection } from '../../raft/service/rejected-file';
import { openOrHealWal } from '../../raft/wal/heal';
import { storeError } from '../errors';
import type { LogMarks } from '../founding';
import type { MemberStatus } from '../member-status';
import type { Membership } from '../membership';
import { ANY_ORIGIN, MemberKeys, type Gap, type LeaderHealth, type ServedStore } from '../wire';
import { DiskShortage } from './disk-shortage';
import { joinParts } from './join-parts';
import type { Parts } from './parts';
import { AuthEvidence } from './membership/auth-evidence';
import { ClientUrls } from './membership/client-urls';
import { forwardedMembership } from './membership/forwarded-membership';
import { rejectOldCopy } from './membership/reject-old-copy';
import { firstStartOf } from './records/identity';
import { noteLogOpened, openRecords, type MemberRecords } from './records/member-records';
import { createDeferredLog } from './recovery/deferred-log';
import { openReplicaState } from './recovery/open-state';
import { provisionalOf } from './recovery/provisional-revision';
import type { ReplicaFigures } from './replica-figures';
import type { ReplicaOptions } from './replica-options';
import { soleLogOf } from './recovery/sole-log';
import { isSoleVoter, type ReplicaState } from './replica-state';
import { forgetStarts } from './recovery/unproven-starts';

const DRAIN_TIMEOUT_MS = 1_000;
/** How long a drain waits for in-flight requests of clients that do not disconnect. */
const DRAIN_GRACE_MS = 100;

/** A running replica. */
export class Replica {
  /** This replica's store, called directly. */
  readonly kv: ServedStore;
  /** Unlike `kv.membership`, forwards changes to the leader. */
  readonly membership: Membership;
  /** Whether this member has a leader, as clients see it. */
  readonly health: LeaderHealth;
  /** Where the etcd API reports its requests. */
  readonly load: Parts['load'];
  /** The budget that the etcd API shares with the native protocol. */
  readonly clientMemory: Parts['clientMemory'];
  /** What its directory keeps for the next start. */
  readonly hints: MemberRecords['hints'];
  /** The address really bound. */
  readonly address: string;
  readonly #parts: Parts;
  readonly #listener: Listener;
  readonly #shortage: DiskShortage;
  readonly #mayServe: () => boolean;
  readonly #ended: Promise<void>;
  readonly #stop = new AbortController();
  #closing: Promise<void> | undefined;

  /** Opens log and state, listens, joins its peers. */
  static async open(options: ReplicaOptions): Promise<Replica> {
    const { config, credentials } = options;
    const opened: { parts?: Parts } = {};
    await requireNotRejected(options);
    const records = await openRecords(options);
    const { identity, hints } = records;
    const { state, mayServe } = await openReplicaState({ ...options, records }, opened);
    let wal: Wal | undefined;
    try {
      options.onStartStep?.('reading the WAL');
      wal = await openLog(options, state, records);
      await rejectOldCopy(options, wal);
      if (isSoleVoter(state.current, config.memberId)) {
        await options.checkLog?.(state.current, wal.identity.logId);
        await options.checkBackups?.(soleLogOf(wal, state.current.revision()));
      }
      const agreedLogs = await noteLogOpened(records, config, wal.identity.logId);
      const peerIds = (): string[] =>
        peersOf(state.current.members(), config.peers).flatMap(({ id }) =>
          id === config.memberId ? [] : id,
        );
      const keys = credentials && new MemberKeys(credentials, wal.identity, peerIds);
      const evidence = new AuthEvidence(identity, config);
      const parts = joinParts(options, {
        state,
        wal,
        rebuiltMs: hints.value.rebuilt?.atMs ?? 0,
        agreedLogs,
        records,
        provisional: provisionalOf(identity.value, state),
        clientUrls: new ClientUrls(options, hints),
        keys,
        evidence,
      });
      opened.parts = parts;
      // Opening the log added the snapshot's mark, if that was missing (R44).
      await state.installed();
      // A sole voter needs no peer to apply its log again, so no client has to see it lag (S6).
      const replay = (): Promise<void> | undefined =>
        isSoleVoter(state.current, config.memberId) ? parts.assembled.restart.pending : undefined;
      const listener = await parts.network.listen(config.address, (link, protocol) => {
        const origin = options.originOf?.(link) ?? ANY_ORIGIN;
        if (!origin.mayBePeer && evidence.isAwaiting(state.current)) return undefined;
        if (protocol === 'kv') {
          if (!mayServe() || replay()) return undefined;
          const accept = (): LinkHandler | undefined => parts.server.accept(link, origin);
          return origin.holder === 'trusted' ? accept() : parts.hearing.hold(link, accept);
        }
        return origin.mayBePeer ? parts.transport.accept(link, protocol) : undefined;
      });
      const shortage = new DiskShortage(options, wal);
      const replica = new Replica(parts, options, { listener, mayServe, shortage });
      options.onStartStep?.('applying the WAL');
      await replay();
      return replica;
    } catch (error) {
      if (opened.parts !== undefined) stopServing(opened.parts);
      await wal?.close();
      await state.close();
      throw error;
    }
  }

  private constructor(
    parts: Parts,
    options: ReplicaOptions,
    {
      listener,
      mayServe,
      shortage,
    }: { listener: Listener; mayServe: () => boolean; shortage: DiskShortage },
  ) {
    this.#parts = parts;
    this.#listener = listener;
    this.hints = parts.records.hints;
    this.#shortage = shortage;
    this.#mayServe = mayServe;
    this.kv = parts.assembled.store;
    this.membership = forwardedMembership(this.kv, parts.link, parts.withdrawals);
    this.health = parts.health;
    this.load = parts.load;
    this.clientMemory = parts.clientMemory;
    this.address = listener.address;
    const running = Promise.race([parts.node.run(this.#stop.signal), parts.failed]);
    this.#ended = running.catch(async (error: unknown) => {
      if (!isRejection(error)) throw error;
      // It must not vote while the file is written.
      this.#stop.abort();
      await saveRejection(options, error);
      throw error;
    });
    // `run` reports the failure.
    this.#ended.catch(() => undefined);
    void parts.removed.then(() => this.#leave());
  }

  /** What the state is known to lack. A `rebuilt` one lags what clients have seen (R85). */
  get gap(): Gap | 'rebuilt' | undefined {
    return this.#mayServe() ? this.#parts.completeness.gap() : 'rebuilt';
  }

  /** What clients wait for after a start, until peers could tell of a missed `auth enable`. */
  get hearing(): Promise<void> | undefined {
    return this.#parts.hearing.pending;
  }

  /** False while the state has a gap, or may have one. */
  get mayServe(): boolean {
    return this.gap === undefined && this.hearing === undefined;
  }

  /** Waits until the state has every committed entry. Fails like a linearizable read. */
  catchUp(): Promise<void> {
    return this.#parts.completeness.confirm();
  }

  /** Absent unless the members know each other by their certificates. */
  get withdrawals(): Parts['withdrawals'] {
    return this.#parts.withdrawals;
  }

  /** What signs this member's tokens. Absent without `credentials`. */
  get keys(): MemberKeys | undefined {
    return this.#parts.keys;
  }

  /** A sentence for each member of another founding that it has recently met (S69). */
  get foundingConflicts(): readonly string[] {
    return this.#parts.foundings.conflicts();
  }

  /** The logs of its founding that it knows, its own among them (S69). */
  get logMarks(): LogMarks {
    return this.#parts.foundings.knownLogs();
  }

  /** A summary of its log (R72). */
  get history(): History {
    return this.#parts.node.guard.own();
  }

  /** The term that this member is in. */
  get term(): number {
    return this.#parts.node.leadership().term;
  }

  /** The ids of the voters that this member knows of. */
  get voters(): readonly string[] {
    return this.#parts.node.status().confState.voters;
  }

  /** Whether it follows a leader, or is one. */
  get knowsLeader(): boolean {
    return this.#parts.node.leadership().leaderId !== undefined;
  }

  /** Reads its state as it is, even if clients may not. The simulator audits volumes with it. */
  get ranges(): Parts['state']['current']['ranges'] {
    return this.#parts.state.current.ranges;
  }

  /** Whether its state has a lease. */
  get hasLeases(): boolean {
    return Iterator.from(this.#parts.state.current.leases()).some(() => true);
  }

  /** This member as `keelson status` shows it. */
  status(): Promise<MemberStatus> {
    return this.kv.status();
  }

  /** This member's figures, for metrics and health checks. */
  figures(): ReplicaFigures {
    return this.#parts.figures();
  }

  /** The state of its connection to each peer. */
  peers(): ReturnType<Parts['transport']['peers']> {
    return this.#parts.transport.peers();
  }

  /** Where a peer responds, which may not be its stored address (N12). */
  addressOf(id: MemberId): string | undefined {
    return this.#parts.transport.addressOf(id);
  }

  /** Calls `listener` when the term or the leader changes. Returns how to unsubscribe. */
  onLeadershipChange(listener: () => void): () => void {
    return this.#parts.node.onLeadershipChange(listener);
  }

  /** Ends with the replica: resolves after `close`, rejects on what must end the process (R95). */
  async run(): Promise<void> {
    await this.#ended.catch(this.#shortage.tolerate);
    await this.#closing;
  }

  /**
   * Hands leadership over, stops accepting, drains, flushes, closes. May be called twice. Clients
   * of this and of the other replicas only wait: no request fails (Raft §3.10).
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const { node, state, records } = this.#parts;
    this.#parts.assembled.scheduler.stop();
    await this.#handOver();
    await this.#drain();
    stopServing(this.#parts);
    this.#stop.abort();
    this.#shortage.stop();
    await node.close();
    await this.#listener.close();
    this.#parts.notePeerRuns();
    await records.identity.settled();
    await records.hints.settled();
    await this.#shortage.close(state);
    await forgetStarts(records);
  }

  /** Sends clients to other replicas, and serves their remaining requests. */
  async #drain(): Promise<void> {
    const { server, clock } = this.#parts;
    const drained = new AbortController();
    const grace = delay(clock, DRAIN_GRACE_MS, drained.signal);
    await Promise.race([server.drain(grace), delay(clock, DRAIN_TIMEOUT_MS, drained.signal)]);
    drained.abort();
  }

  /** A removed member shuts itself down, since the cluster ignores its messages (R55, R56). */
  async #leave(): Promise<void> {
    if (this.#closing !== undefined) return;
    await this.#drain();
    this.#parts.fail(
      storeError(
        'STORE_MEMBER_REMOVED',
        'This member was removed from the cluster and cannot rejoin with the same ID. Move its ' +
          'directory aside before it joins again',
      ),
    );
  }

  /** Before anything stops: an election by timeout would keep all clients waiting longer. */
  async #handOver(): Promise<void> {
    const { node, clock, electionTimeoutMs } = this.#parts;
    const isOver = new AbortController();
    const bound = delay(clock, electionTimeoutMs, isOver.signal);
    await Promise.race([node.transferLeadership(), bound]);
    isOver.abort();
  }
}

function stopServing(parts: Parts): void {
  const { memberPeers, spread, health, applier, assembled, link, server, load } = parts;
  spread.stop();
  memberPeers.stop();
  health.stop();
  applier.stop();
  assembled.stop();
  link.stop();
  server.close();
  parts.hearing.end();
  parts.raising?.stop();
  load.close();
}

async function openLog(
  options: ReplicaOptions,
  state: ReplicaState,
  { identity }: MemberRecords,
): Promise<Wal> {
  const { config, clock, random, disk, logger = nullLogger, faults } = options;
  const { clusterId, memberId, walSegmentBytes, walBatchEntriesMax, isLogCreationAllowed } = config;
  const first = firstStartOf(identity.value, config);
  const isHealing = config.isJoining === true && first?.isHealing === true;
  const installedSnapshot = state.installedSnapshot();
  const log = {
    disk,
    directory: 'wal',
    clusterId,
    memberId,
    clock,
    random: options.logRandom ?? random.fork('wal'),
    logger,
  };
  const applied = state.current.applied() as SnapshotMeta;
  await createDeferredLog(log, applied);
  const walOptions = {
    ...log,
    newLogId: first?.unusedLogId,
    durableAppliedIndex: state.current.durableAppliedIndex() as Index,
    // A short program ends before the node trims what is retained.
    isRetaining: config.smallWal === undefined || config.retention?.retainedBytes !== 0,
    ...config.smallWal,
    ...(installedSnapshot !== undefined && { installedSnapshot }),
    ...(walSegmentBytes !== undefined && { segmentBytes: walSegmentBytes }),
    ...(walBatchEntriesMax !== undefined && { batchEntriesMax: walBatchEntriesMax }),
    // A member that has applied entries had a log, and must not forget its votes (R66).
    isCreationAllowed:
      (isHealing || (isLogCreationAllowed ?? true)) && state.current.applied().index === 0,
    ...(faults !== undefined && { faultPoint: faults }),
  };
  // Before its first entry, a state has only its founders.
  const founders = simpleConfState([...state.current.members().members.keys()] as MemberId[]);
  return openOrHealWal(walOptions, {
    location: options.directory ?? 'DIR',
    applied: applied.index > 0 ? applied : { ...applied, confState: founders },
    flush: () => state.current.flush(),
  });
}
