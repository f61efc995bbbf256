/**
 * Finds an identity for a member that starts without data (S68). It runs before the replica,
 * and uses only calls that an operator could make. After a crash it starts over.
 *
 *   listen, and ask all peers ─┬─ none has seen an election ── found the cluster
 *              ▲               ├─ one knows a leader ───────── remove the old ID, add a new one
 *              │               ├─ the quorum's data is lost ── stop
 *              └───────────────┴─ anything else
 *
 * The new ID is a learner's. The caller stores it, starts the replica and promotes it.
 */
import { isNoSpace } from '../../../base/no-space';
import { sharesHost } from '../../../base/peer-address';
import { delay } from '../../../base/ports/clock';
import { raftError } from '../../../raft';
import { isStoreError } from '../../errors';
import type { MemberStatus } from '../../kv';
import { isMeantToVote, newMemberId } from '../../member-id';
import type { MemberAddress, MemberInfo, MemberList } from '../../membership';
import {
  askEndpoint,
  askMembers,
  createKvClient,
  serveStatusOnly,
  withLogin,
  type KvClient,
} from '../../wire';
import { joinDenied } from '../membership/peer-admission';
import type { ReplicaConfig, ReplicaOptions } from '../replica-options';
import { readHealingId, writeHealingId } from './healing-id';
import { judgePeers, type EmptyMember, type PeerReport, type Verdict } from './verdict';

const POLL_MS = 250;
const ASK_TIMEOUT_MS = 2_000;
const CHANGE_TIMEOUT_MS = 5_000;
/** How long a silence or a loss must last. A new leader, for one, has heard from no peer yet. */
const CONFIRM_MS = 3_000;
const LOG_INTERVAL_MS = 10_000;

export interface HealOptions extends EmptyMember, Pick<ReplicaConfig, 'joinLogin'> {
  /** What the operator is told to do if the quorum is lost. */
  readonly recovery: string;
  readonly signal?: AbortSignal | undefined;
}

export type HealPorts = Pick<
  ReplicaOptions,
  'disk' | 'network' | 'clock' | 'random' | 'logger' | 'originOf' | 'faults'
>;

/** A learner that the cluster has added, and that has never run. */
export interface Replacement {
  readonly clusterId: string;
  readonly memberId: string;
  readonly members: readonly MemberAddress[];
}

type Outcome = Replacement | 'founder';
type Step = { readonly outcome: Outcome } | { readonly reason: string };

/** Waits for as long as it is unsafe to act. Rejects if only an operator can help. */
export async function selfHeal(options: HealOptions, ports: HealPorts): Promise<Outcome> {
  const { network, clock, logger, originOf } = ports;
  if (options.others.length === 0) throw cannotHeal(options, 'its settings list no other member');
  const healing = new Healing(options, ports);
  const listener = await network.listen(options.address, (link, protocol) => {
    if (originOf?.(link).mayBePeer === false) return undefined;
    if (protocol === 'kv') return serveStatusOnly(link, clock, healing.status, () => true);
    healing.dialledFrom = link.remoteAddress;
    return undefined;
  });
  logger?.info('this member has no data; asking its peers');
  try {
    for (let logMs = clock.monotonicMs() + 2 * CONFIRM_MS; ;) {
      options.signal?.throwIfAborted();
      const step = await healing.step();
      if ('outcome' in step) return step.outcome;
      if (clock.monotonicMs() >= logMs) {
        logMs = clock.monotonicMs() + LOG_INTERVAL_MS;
        logger?.warn('waiting to found or rejoin the cluster', step);
      }
      await delay(clock, POLL_MS, options.signal);
    }
  } finally {
    await listener.close();
  }
}

class Healing {
  /** The random member ID only tells this process from another one. */
  readonly status: MemberStatus;
  /** The source of the last Raft link. Only a member with data opens one. */
  dialledFrom: string | undefined;
  readonly #options: HealOptions;
  readonly #ports: HealPorts;
  readonly #asPeer: HealPorts;
  /** Outlasts a peer's exit, so that all emptied members stop, and not only the first. */
  readonly #emptied = new Set<string>();
  #steps = 0;
  #observed = { fact: '', sinceMs: 0, step: 0 };

  constructor(options: HealOptions, ports: HealPorts) {
    const { name, address, clusterId } = options;
    this.#options = options;
    this.#ports = ports;
    this.#asPeer = { ...ports, network: withLogin(ports.network, { isMember: true }) };
    this.status = {
      name,
      address,
      clusterId,
      memberId: newMemberId(ports.random, 'learner'),
      role: 'empty',
      leaderId: undefined,
      term: 0,
      commitIndex: 0,
      appliedIndex: 0,
      revision: 0,
      databaseBytes: 0,
      rebuiltMs: 0,
      alarms: [],
    };
  }

  async step(): Promise<Step> {
    const options = this.#options;
    const { address, others, recovery } = options;
    this.#steps += 1;
    // A duplicate elsewhere would otherwise evict the real member during its next restart.
    const own = await askEndpoint(this.#asPeer, address, ASK_TIMEOUT_MS);
    if (!own.reachable || own.status.memberId !== this.status.memberId) {
      const cause = own.reachable ? 'another process responds there' : own.reason;
      return { reason: `its address ${address} does not lead to this process: ${cause}` };
    }
    const reports = await Promise.all(others.map((each) => this.#ask(each)));
    const areAllEmpty = reports.every(({ status }) => status?.role === 'empty');
    if (areAllEmpty && this.dialledFrom !== undefined) {
      return {
        reason:
          'all listed members are empty, but one with data has connected from ' +
          `${this.dialledFrom}. List all current members in the settings, and restart`,
      };
    }
    const verdict = judgePeers(options, reports, [...this.#emptied]);
    switch (verdict.kind) {
      case 'found':
        // A member that was added later is not listed, and needs time to redial.
        if (areAllEmpty && !this.#hasLasted('all are empty')) {
          return { reason: 'an unlisted member may have data' };
        }
        this.#ports.logger?.info('no member has data; founding the cluster');
        // Lets the others see the same. One that misses it joins under a new ID.
        await delay(this.#ports.clock, 2 * POLL_MS);
        return { outcome: 'founder' };
      case 'replace':
        return this.#askLeader(verdict);
      case 'stop':
        if (this.#hasLasted('loss')) throw cannotHeal(options, `${verdict.reason}. ${recovery}`);
        return { reason: verdict.reason };
      case 'wait':
        return { reason: verdict.reason };
    }
  }

  async #ask(address: string): Promise<PeerReport> {
    const response = await askEndpoint(this.#asPeer, address, ASK_TIMEOUT_MS);
    if (!response.reachable) return response;
    if (response.status.role === 'empty') {
      this.#emptied.add(address);
      return response;
    }
    this.#emptied.delete(address);
    return { ...response, list: await askMembers(this.#asPeer, address, ASK_TIMEOUT_MS) };
  }

  async #askLeader({ clusterId, leaderAddress }: Verdict & { kind: 'replace' }): Promise<Step> {
    const { joinLogin, signal } = this.#options;
    const { clock, random, network } = this.#ports;
    const common = {
      clock,
      random,
      endpoints: [leaderAddress],
      expectedClusterId: clusterId,
      requestTimeoutMs: CHANGE_TIMEOUT_MS,
    };
    const reader = createKvClient({ ...common, network: this.#asPeer.network });
    // The leader authorizes a change by the peer certificate, or else by this login (S51).
    const writer = createKvClient({ ...common, network: withLogin(network, joinLogin ?? {}) });
    try {
      // Only a leader with a quorum serves this read.
      await reader.withSignal(signal).currentRevision();
      return await this.#replace(clusterId, await reader.memberList(), writer.withSignal(signal));
    } catch (error) {
      if (!isStoreError(error) && isNoSpace(error)) return { reason: 'its disk is full' };
      if (!isStoreError(error)) throw error;
      const isDenied = error.code === 'STORE_AUTH_REFUSED' && !error.retriable;
      if (isDenied) throw joinDenied(joinLogin?.user, error.message);
      return { reason: error.message };
    } finally {
      reader.close();
      writer.close();
    }
  }

  async #replace(clusterId: string, list: MemberList, leader: KvClient): Promise<Step> {
    const { disk, random, logger, faults } = this.#ports;
    if (list.leaderId !== list.memberId) return { reason: 'the leader has changed' };
    const old = formerEntry(this.#options, list);
    if (old !== undefined) {
      const { memberId, isActive } = old;
      if (isActive || !this.#hasLasted(`${memberId} is silent in term ${list.term}`)) {
        return { reason: `member ${memberId} has this name, and may still be running` };
      }
    }
    const lastId = old?.memberId ?? (await readHealingId(disk));
    const wasVoter = old !== undefined && old.role !== 'learner';
    const votes = wasVoter || lastId === undefined || isMeantToVote(lastId);
    // Not even an ID that seems unused is taken over: another process may have got it (R56).
    const memberId = newMemberId(random, votes ? 'voter' : 'learner');
    await writeHealingId(disk, memberId);
    if (old !== undefined) {
      const { memberId } = old;
      await faults?.('healBeforeRemove');
      await leader.memberRemove(memberId);
      logger?.warn("removed this member's former identity, whose data is lost", { memberId });
    }
    await faults?.('healBeforeAdd');
    const { name, address } = this.#options;
    const added = await leader.memberAdd({ memberId, name, address: old?.address ?? address });
    await faults?.('healAfterAdd');
    logger?.info('joining as a learner', { memberId });
    const members = added.members.map(({ memberId, name, address }) => ({
      memberId,
      name,
      address,
    }));
    return { outcome: { clusterId, memberId, members } };
  }

  /** Whether every step has observed `fact` for long enough. */
  #hasLasted(fact: string): boolean {
    const nowMs = this.#ports.clock.monotonicMs();
    const last = this.#observed;
    const sinceMs = last.fact === fact && last.step === this.#steps - 1 ? last.sinceMs : nowMs;
    this.#observed = { fact, sinceMs, step: this.#steps };
    return nowMs - sinceMs >= CONFIRM_MS;
  }
}

/** The entry with this member's name and address. Throws if one has only either. */
function formerEntry(own: EmptyMember, { members }: MemberList): MemberInfo | undefined {
  const old = members.find(({ address }) => sharesHost(address, own.address));
  // etcd's API adds a member under its ID, until it announces a name.
  const other = members.find((each) =>
    each === old
      ? ![own.name, `member-${each.memberId}`].includes(each.name)
      : each.name === own.name,
  );
  if (other === undefined) return old;
  throw cannotHeal(
    own,
    `it has the address ${own.address}, but the cluster lists ${other.name} at ${other.address}. ` +
      `Correct the settings, or remove member ${other.memberId}`,
  );
}

function cannotHeal({ name }: EmptyMember, reason: string): Error {
  return raftError('RAFT_DIRECTORY_UNUSABLE', `${name} has no data, and cannot heal: ${reason}.`);
}
