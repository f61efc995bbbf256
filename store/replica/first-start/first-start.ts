/**
 * Finds an identity for a member that starts without data (S68). It runs before the replica, and
 * after a crash it starts over. This file asks and acts. `decide` makes the decisions.
 *
 *   ask all peers ─┬─ wait ────────────────────────────────┐
 *         ▲        ├─ propose a founding ──────────────────┤
 *         │        ├─ found ─────────── a founder's ID     │
 *         │        ├─ adopt ─────────── the added ID       │
 *         │        ├─ join ──────────── the cluster's ID   │
 *         │        ├─ replace ─ ask the leader ─┬──────────┤
 *         │        │                            └ a new ID │
 *         │        └─ stop                                 │
 *         └────────────────────────────────────────────────┘
 *
 * The caller stores the identity and starts the replica. A new ID is a learner's, until promoted.
 */
import { assert } from '../../../base/assert';
import { backoff } from '../../../base/backoff';
import { randomHexId } from '../../../base/encoding/hex-id';
import { isNoSpace } from '../../../base/no-space';
import { delay } from '../../../base/ports/clock';
import { raftError } from '../../../raft';
import {
  CONFIRM_MS,
  decide,
  LastingFacts,
  logsOf,
  ownEntry,
  runningPeers,
  type Action,
  type Backups,
  type Condition,
  type Intent,
  type PeerReport,
  type RunningPeer,
  type View,
} from '../../../raft/identity';
import { isStoreError } from '../../errors';
import { markIn, type LogMarks } from '../../founding';
import { newMemberId } from '../../member-id';
import type { MemberAddress } from '../../membership';
import { logMark } from '../membership/log-mark';
import { joinDenied } from '../membership/peer-admission';
import { firstStartOf, openIdentity } from '../records/identity';
import type { FirstStartRecord } from '../records/identity-record';
import type { MemberRecords } from '../records/member-records';
import { BackupSearch } from './backup-search';
import type { FirstIdentity, FirstStartOptions, FirstStartPorts } from './contract';
import { EmptyListener } from './empty-listener';
import { PeerQuestions } from './peer-questions';
import { decideReplacement, type Replacement } from './replacement';

const POLL_MS = { first: 20, max: 250 };
/** How long a founder goes on showing the agreed logs. Its replica shows them again. */
const LINGER_MS = 100;
const LOG_DELAY_MS = 2 * CONFIRM_MS;
const LOG_INTERVAL_MS = 10_000;
const GOALS: Readonly<Record<Intent, string>> = {
  found: 'to found the cluster',
  heal: 'to found or rejoin the cluster',
  adopt: 'for a member to join',
  join: 'for a member to join',
};

type Step = FirstIdentity | { readonly kind: 'wait'; readonly reason: string };

/** Waits for as long as it is unsafe to act. Rejects if only an administrator can help. */
export async function firstStart(
  options: FirstStartOptions,
  ports: FirstStartPorts,
): Promise<FirstIdentity> {
  const { clock, logger } = ports;
  const { signal, intent } = options;
  const start = new FirstStart(
    options,
    ports,
    await openIdentity({ ...ports, directory: options.location }),
  );
  const listener = start.hasCofounders ? await start.listen() : undefined;
  try {
    let logMs = clock.monotonicMs() + LOG_DELAY_MS;
    let repeats = 0;
    for (let reason = ''; ;) {
      signal?.throwIfAborted();
      const step = await start.round();
      if (step.kind !== 'wait') return step;
      repeats = step.reason === reason ? repeats + 1 : 0;
      ({ reason } = step);
      start.noteWait(reason);
      if (clock.monotonicMs() >= logMs) {
        logMs = clock.monotonicMs() + LOG_INTERVAL_MS;
        logger?.warn(`waiting ${GOALS[intent]}`, { reason });
      }
      await delay(clock, backoff(POLL_MS, repeats), signal);
    }
  } finally {
    start.close();
    await listener?.close();
  }
}

class FirstStart {
  #own: FirstStartOptions;
  readonly #ports: FirstStartPorts;
  readonly #identity: MemberRecords['identity'];
  readonly #ask: PeerQuestions;
  readonly #shown: EmptyListener;
  readonly #backups: BackupSearch;
  readonly #facts = new LastingFacts();
  readonly #emptied = new Set<string>();
  #logId: string;
  #isLogIdStored = false;
  #lacksPeer = false;
  /** Empty until it proposes a founding. */
  #proposal: LogMarks = [];

  constructor(own: FirstStartOptions, ports: FirstStartPorts, identity: MemberRecords['identity']) {
    this.#identity = identity;
    this.#own = own;
    this.#ports = ports;
    this.#ask = new PeerQuestions(ports, own.signal);
    this.#shown = new EmptyListener(own, ports);
    this.#backups = new BackupSearch(ports.findBackup);
    this.#logId = randomHexId(ports.logRandom ?? ports.random);
  }

  /** Whether other members ask this one, before they found a cluster. */
  get hasCofounders(): boolean {
    const { intent, members } = this.#own;
    return (intent === 'found' || intent === 'heal') && members.length > 1;
  }

  close(): void {
    this.#ask.close();
  }

  noteWait(reason: string): void {
    this.#shown.reason = reason;
    this.#ports.onWait?.({ reason, lacksPeer: this.#lacksPeer });
  }

  /** The others may have founded the cluster with the log ID that it proposed before a crash. */
  async listen(): ReturnType<EmptyListener['listen']> {
    const { logger } = this.#ports;
    const { unusedLogId } = firstStartOf(this.#identity.value, this.#founder()) ?? {};
    this.#logId = unusedLogId ?? this.#logId;
    this.#isLogIdStored = unusedLogId !== undefined;
    this.#own = { ...this.#own, healingClusterId: this.#healing()?.clusterId };
    this.#show(this.#backups.result);
    const listener = await this.#shown.listen();
    logger?.info('this member has no data; asking its peers');
    return listener;
  }

  async round(): Promise<Step> {
    this.#facts.beginRound();
    const view = await this.#look();
    this.#ports.requireEmpty();
    const action = this.#onceLasting(decide(this.#own, view));
    try {
      return await this.#act(action, view);
    } catch (error) {
      if (!isStoreError(error) && isNoSpace(error)) {
        return { kind: 'wait', reason: 'its disk is full' };
      }
      if (!isStoreError(error)) throw error;
      const isDenied = error.code === 'STORE_AUTH_REFUSED' && !error.retriable;
      if (isDenied) throw joinDenied(this.#own.joinLogin?.user, error.message);
      return { kind: 'wait', reason: error.message };
    }
  }

  async #look(): Promise<View> {
    const { intent, name, members } = this.#own;
    const isHealing = intent === 'heal';
    await this.#searchBackups();
    const backups = this.#backups.result;
    this.#show(backups);
    const misdirection = isHealing ? await this.#misdirection() : undefined;
    const others = members.filter((each) => each.name !== name);
    const reports = await Promise.all(others.map((each) => this.#report(each)));
    this.#lacksPeer = reports.some(({ status }) => status === undefined);
    return {
      reports,
      misdirection,
      emptied: [...this.#emptied],
      dialledFrom: this.#shown.dialledFrom,
      backups,
      ownLog: this.#ownLog(),
      shownLogs: this.#shown.founding.logs,
    };
  }

  /** Waits briefly for the first result, which spares a sole member a second round. */
  async #searchBackups(): Promise<void> {
    const search = this.#backups.repeat();
    if (this.#backups.result.kind !== 'unknown') return;
    const done = new AbortController();
    await Promise.race([search, delay(this.#ports.clock, POLL_MS.max, done.signal)]);
    done.abort();
  }

  /** Only between rounds, which the agreement of `founders.ts` relies on. */
  #show({ kind }: Backups): void {
    const proposal = kind === 'none' && this.#proposal.length > 0 ? this.#proposal : undefined;
    this.#shown.founding = {
      logs: this.#own.mayFound ? (proposal ?? [this.#ownLog()]) : [],
      conflicts: [],
      ...(kind === 'found' && { objection: 'it has backups of the cluster' }),
      ...(kind === 'unknown' && { objection: 'it has yet to read its backup directory' }),
    };
  }

  async #misdirection(): Promise<string | undefined> {
    const response = await this.#ask.ownStatus(ownEntry(this.#own).address);
    if (!response.reachable) return response.reason;
    const isOwn = response.status.memberId === this.#shown.processId;
    return isOwn ? undefined : 'another process responds there';
  }

  async #report(listed: MemberAddress): Promise<PeerReport> {
    const { intent } = this.#own;
    let report = await (intent === 'adopt'
      ? this.#ask.currentReport(listed)
      : this.#ask.report(listed));
    const mayJoin = intent === 'join' && report.list?.leaderId !== undefined;
    if (mayJoin || (intent === 'found' && this.#mayStartLate(report))) {
      const current = await this.#ask.currentReport(listed);
      report = current.list === undefined ? { ...report, reason: current.reason } : current;
    }
    if (report.status?.role === 'empty') this.#emptied.add(listed.address);
    else if (report.status !== undefined) this.#emptied.delete(listed.address);
    return report;
  }

  /** Whether the peer's cluster has a leader, and has never heard of a log of this member. */
  #mayStartLate(report: PeerReport): boolean {
    const hasLeader = report.list?.leaderId !== undefined;
    return hasLeader && markIn(logsOf(report), ownEntry(this.#own).memberId) === undefined;
  }

  async #act(action: Action, view: View): Promise<Step> {
    if (action.kind !== 'found') this.#proposal = [];
    switch (action.kind) {
      case 'wait':
        return { kind: 'wait', reason: action.reason };
      case 'stop':
        throw raftError('RAFT_DIRECTORY_UNUSABLE', action.reason);
      case 'propose':
        assert(action.logs.includes(view.ownLog), "a proposal has the member's own log");
        if (!this.#isLogIdStored) await this.#storeFounder([]);
        this.#proposal = action.logs;
        return { kind: 'wait', reason: action.reason };
      case 'found':
        if (this.hasCofounders) await this.#found(action.logs, view);
        return { kind: 'founder' };
      case 'adopt': {
        const { status, list } = action.peer;
        return added(status.clusterId, action.entry, list.members);
      }
      case 'join':
        return { kind: 'joiner', clusterId: action.clusterId };
      case 'replace':
        return this.#askLeader(action);
    }
  }

  async #found(logs: LogMarks, { ownLog }: View): Promise<void> {
    const { clock, logger, requireEmpty } = this.#ports;
    assert(this.#own.mayFound, 'a member that knows of an earlier cluster founds none');
    assert(logs.includes(ownLog), 'a member founds only with its own log');
    await this.#storeFounder(logs);
    logger?.info('no member has data; founding the cluster');
    await delay(clock, LINGER_MS);
    requireEmpty();
  }

  async #storeFounder(logs: LogMarks): Promise<void> {
    const firstStart = { ...this.#founder(), unusedLogId: this.#logId, logs };
    await this.#identity.update({ firstStart });
    this.#isLogIdStored = true;
  }

  async #askLeader({ peer, leaderAddress }: Action & { kind: 'replace' }): Promise<Step> {
    const listed = peer.list.members.find(({ address }) => address === leaderAddress);
    assert(listed !== undefined, "the leader's address is from the peer's list");
    const report = await this.#ask.currentReport(listed);
    const [leader] = runningPeers([report]);
    if (leader?.status.clusterId !== peer.status.clusterId) {
      const cause = report.reason ?? 'another cluster responds';
      return { kind: 'wait', reason: `cannot ask the leader at ${leaderAddress}: ${cause}` };
    }
    const healingId = this.#healing()?.memberId;
    const next = this.#onceLasting(decideReplacement(this.#own, { peer, leader }, healingId));
    if (next.kind === 'change') return this.#replace(leader, next);
    if (next.kind === 'stop') throw raftError('RAFT_DIRECTORY_UNUSABLE', next.reason);
    return { kind: 'wait', reason: next.reason };
  }

  async #replace(
    leader: RunningPeer,
    { former, role }: Replacement & { kind: 'change' },
  ): Promise<FirstIdentity> {
    const { random, logger, faults, requireEmpty } = this.#ports;
    const { clusterId } = leader.status;
    const { name, address } = ownEntry(this.#own);
    assert(former?.isActive !== true, 'a running member is never replaced');
    // Not even an ID that seems unused is taken over: another process may have got it (R56).
    const entry = {
      memberId: newMemberId(random, role),
      name,
      address: former?.address ?? address,
    };
    const { memberId } = entry;
    requireEmpty();
    this.#own = { ...this.#own, healingClusterId: clusterId };
    this.#isLogIdStored = false;
    const firstStart = { clusterId, memberId, isHealing: true, logs: logsOf(leader) };
    await this.#identity.update({ firstStart });
    const at = { address: leader.listed.address, clusterId };
    const { members } = await this.#ask.change(at, this.#own.joinLogin, async (cluster) => {
      if (former !== undefined) {
        await faults?.('healBeforeRemove');
        requireEmpty();
        await cluster.memberRemove(former.memberId);
        const removed = { memberId: former.memberId };
        logger?.warn("removed this member's former identity, whose data is lost", removed);
      }
      await faults?.('healBeforeAdd');
      requireEmpty();
      return cluster.memberAdd(entry);
    });
    await faults?.('healAfterAdd');
    requireEmpty();
    logger?.info('joining as a learner', { memberId });
    return added(clusterId, entry, members);
  }

  #onceLasting<T extends { readonly once?: Condition }>(
    decision: T,
  ): T | { readonly kind: 'wait'; readonly reason: string } {
    const { once } = decision;
    if (once === undefined || this.#facts.hasLasted(once, this.#ports.clock.monotonicMs())) {
      return decision;
    }
    return { kind: 'wait', reason: once.reason };
  }

  /** Set if this start or an earlier one has begun to replace the member. */
  #healing(): FirstStartRecord | undefined {
    const { firstStart } = this.#identity.value;
    return firstStart?.isHealing === true ? firstStart : undefined;
  }

  #founder(): { readonly clusterId: string; readonly memberId: string } {
    return { clusterId: this.#own.clusterId, memberId: ownEntry(this.#own).memberId };
  }

  #ownLog(): string {
    return logMark({ memberId: ownEntry(this.#own).memberId, logId: this.#logId });
  }
}

function added(
  clusterId: string,
  { memberId, name }: MemberAddress,
  listed: readonly MemberAddress[],
): FirstIdentity {
  const members = listed.map(({ memberId, name, address }) => ({ memberId, name, address }));
  return { kind: 'added', clusterId, memberId, name, members };
}
