/**
 * One member of a program's Raft cluster, on injected clock, disk and network.
 *
 *   running --stop()--> finishing proposals, handing over --> closed
 *   running --removed, or a failure-----------------------> closed
 */
import { abortable } from '../../base/async/abortable';
import { hasCode } from '../../base/error';
import { delay, type Cancel } from '../../base/ports/clock';
import type { Listener } from '../../base/ports/network';
import { describeWithCauses } from '../../base/thrown';
import { raftError } from '../errors';
import { isRejection, saveRejection } from '../service/rejected-file';
import type { WalIdentity } from '../wal';
import type { MemberStatus, ProposeOptions, RaftMember, RaftMemberStatus } from './contract';
import { VALUE_BYTES_MAX } from './entry-codec';
import { joinParts, stoppedError, type Parts } from './join-parts';
import { transferAtLeader } from './leader-changes';
import { LOST_MAJORITY_REMEDY, openDirectory, REMEDY, type OpenDirectory } from './open-directory';
import type { EmbeddedOptions } from './options';
import { commandsAfter } from './salvage';
import { submit } from './submit';
import { encodeValue } from './value-codec';

type Ending = 'stopped' | 'removed';

const DRAIN_POLL_MS = 5;

/** See {@link RaftMember}. Ids and addresses must have been validated. */
export class EmbeddedMember implements Omit<RaftMember, typeof Symbol.asyncDispose> {
  readonly ended: Promise<Ending>;
  readonly #options: EmbeddedOptions;
  readonly #identity: WalIdentity;
  readonly #log: OpenDirectory['wal']['log'];
  readonly #parts: Parts;
  readonly #abort = new AbortController();
  /** Pending until the peers have had their chance to reject this member. */
  #verdict: Promise<Error | undefined> | undefined;
  readonly #held: Promise<unknown>[] = [];
  #listener: Listener | undefined;
  #founding: Promise<void> | undefined;
  /** Set until the member has checked whether it was started without a quorum. */
  #cancelQuorumCheck: Cancel | undefined;
  readonly #ending = Promise.withResolvers<Ending>();
  #state: 'running' | 'failed' | Ending = 'running';

  /** Restores the program's state, listens, and starts to dial. It does not wait for a leader. */
  static async open(options: EmbeddedOptions): Promise<EmbeddedMember> {
    let opened: OpenDirectory | undefined;
    try {
      opened = await openDirectory(options);
      const member = new EmbeddedMember(options, opened);
      await member.#start();
      return member;
    } catch (error) {
      await opened?.wal.close();
      throw withOwnRemedy(error);
    }
  }

  private constructor(options: EmbeddedOptions, opened: OpenDirectory) {
    this.#options = options;
    this.#log = opened.wal.log;
    this.#identity = opened.wal.identity;
    this.#parts = joinParts(options, opened, {
      onFailure: this.#ending.reject,
      onDismissed: () => this.#ending.resolve('removed'),
    });
    this.ended = this.#closeAfter(this.#ending.promise);
  }

  async propose(command: unknown, { signal }: ProposeOptions = {}): Promise<unknown> {
    const value = encodeValue(command, 'command');
    if (value.length > VALUE_BYTES_MAX) {
      throw new RangeError(`command has ${value.length} bytes; the limit is ${VALUE_BYTES_MAX}`);
    }
    const { memberId, incarnation } = this.#identity;
    const entry = { memberId, incarnation, kind: 'command', value } as const;
    return this.#admit(() => submit(this.#parts.proposals, entry, signal), signal);
  }

  async read<Value>(query: () => Value): Promise<Value> {
    return this.#admit(() => this.#parts.read(query));
  }

  async snapshot(): Promise<number> {
    return this.read(() => this.#parts.machine.snapshots.save());
  }

  async transferLeadership(name?: string): Promise<void> {
    this.#requireRunning();
    const { node, changes } = this.#parts;
    if (name !== undefined) {
      await changes.request({ kind: 'transfer', memberId: this.#options.idOf(name), name });
      await this.#catchUp();
    } else if (node.leadership().isLeader) {
      await transferAtLeader(node);
    }
  }

  async addMember(name: string, address: string, { learner = false } = {}): Promise<void> {
    const memberId = this.#options.idOf(name);
    await this.#admit(() => this.#parts.changes.request({ kind: 'add', memberId, name, address }));
    if (!learner) await this.#parts.changes.request({ kind: 'promote', memberId, name });
    await this.#catchUp();
  }

  async removeMember(name: string): Promise<void> {
    const isSelf = name === this.#options.name;
    try {
      const memberId = this.#options.idOf(name);
      await this.#admit(() => this.#parts.changes.request({ kind: 'remove', memberId, name }));
    } catch (error) {
      // The leader closes its connection to a removed member before it can respond.
      if (!isSelf || this.#state !== 'removed') throw error;
    }
    if (!isSelf) await this.#catchUp();
  }

  status(): RaftMemberStatus {
    const { node, machine } = this.#parts;
    const { term, isLeader, leaderId } = node.leadership();
    return {
      id: this.#options.name,
      isLeader: isLeader && !this.#abort.signal.aborted,
      leader: leaderId === undefined ? undefined : this.#nameOf(leaderId),
      term,
      appliedIndex: machine.applied().index,
      snapshotIndex: machine.durableAppliedIndex(),
      snapshotFormat: machine.snapshots.durable.format,
      snapshotError: machine.snapshots.failure,
      members: this.#members(),
    };
  }

  onLeaderChange(listener: (status: RaftMemberStatus) => void): () => void {
    return this.#parts.node.onLeadershipChange(() => {
      const status = this.status();
      // Outside the driver's turn, which the listener must neither re-enter nor fail.
      void Promise.resolve().then(() => listener(status));
    });
  }

  async stop(): Promise<void> {
    this.#ending.resolve('stopped');
    await Promise.allSettled([this.ended]);
  }

  /** Holds requests until `checked`, which may deny them. Fails the member on `refused` (R66). */
  obeyPeers(checked: Promise<Error | undefined>, refused: Promise<Error>): void {
    void refused.then(this.#ending.reject);
    this.#verdict = checked.finally(() => (this.#verdict = undefined));
  }

  /** Whether its state may have changed since the cluster was founded. */
  hasData(): boolean {
    if (this.#parts.machine.durableAppliedIndex() > 0) return true;
    return commandsAfter(this.#log, this.#log.firstIndex() - 1).length > 0;
  }

  /**
   * Runs a request after the peers' verdict. Its timeout begins only then, as that can take long.
   */
  async #admit<Value>(request: () => Promise<Value>, signal?: AbortSignal): Promise<Value> {
    this.#requireRunning();
    if (signal?.aborted === true) throw signal.reason;
    if (this.#verdict !== undefined) {
      const held = abortable(this.#verdict, signal);
      this.#held.push(held);
      const error = await held;
      if (error !== undefined) throw error;
      if (this.#abort.signal.aborted) this.#requireRunning();
    }
    return request();
  }

  async #start(): Promise<void> {
    const { network, members, name, clock, settings } = this.#options;
    const { node, transport, founding } = this.#parts;
    this.#listener = await network.listen(members.get(name) ?? '', (link, protocol) =>
      transport.accept(link, protocol),
    );
    node.run(this.#abort.signal).catch(this.#ending.reject);
    this.#founding = founding.run(this.#abort.signal).catch(this.#ending.reject);
    const timeoutMs = settings.electionTimeoutTicks * settings.tickMs;
    this.#cancelQuorumCheck = clock.after(timeoutMs, () => this.#warnIfAlone());
  }

  /** A program that starts a survivor alone, to read its variables, would miss commands. */
  #warnIfAlone(): void {
    if (this.#cancelQuorumCheck === undefined) return;
    this.#cancelQuorumCheck();
    this.#cancelQuorumCheck = undefined;
    const { node, machine } = this.#parts;
    const voters = this.#members().filter(({ role }) => role === 'voter');
    const reached = voters.filter(({ connectionError }) => connectionError === undefined);
    if (node.leadership().leaderId !== undefined || 2 * reached.length > voters.length) return;
    const commands = commandsAfter(this.#log, machine.applied().index).length;
    if (commands === 0) return;
    this.#options.logger.warn(
      'no quorum is reachable, so the state lacks commands that may have been acknowledged',
      { commands, hint: LOST_MAJORITY_REMEDY },
    );
  }

  async #closeAfter(ending: Promise<Ending>): Promise<Ending> {
    try {
      this.#state = await ending;
      if (this.#state === 'stopped') await this.#handOver();
      return await ending;
    } catch (error) {
      this.#state = 'failed';
      this.#options.logger.error('the member failed', { error: describeWithCauses(error) });
      if (isRejection(error)) await saveRejection(this.#options, error);
      throw error;
    } finally {
      await this.#close();
    }
  }

  /** Lets pending proposals finish, and spares the others an election. */
  async #handOver(): Promise<void> {
    await Promise.allSettled(this.#held);
    const { clock, settings } = this.#options;
    const { node, proposals } = this.#parts;
    const timeoutMs = settings.electionTimeoutTicks * settings.tickMs;
    const giveUpMs = clock.monotonicMs() + timeoutMs;
    while (proposals.size > 0 && clock.monotonicMs() < giveUpMs) await delay(clock, DRAIN_POLL_MS);
    const done = new AbortController();
    await Promise.race([node.transferLeadership(), delay(clock, timeoutMs, done.signal)]);
    done.abort();
  }

  async #close(): Promise<void> {
    const { node, machine, proposals, reads, changes, peers, gate } = this.#parts;
    this.#warnIfAlone();
    for (const part of [peers, changes, proposals, reads, gate]) part.stop();
    machine.snapshots.stop();
    this.#abort.abort();
    try {
      await node.close();
    } finally {
      await this.#listener?.close();
      await this.#founding;
      await machine.snapshots.close();
      await this.#parts.savePeerRuns();
    }
  }

  /** Waits until `status` shows a membership change, which has succeeded even if this fails. */
  async #catchUp(): Promise<void> {
    await Promise.allSettled([this.#parts.reads.confirm()]);
  }

  /** A member's name, from the table or the options: a joining member has no table at first. */
  #nameOf(memberId: string): string | undefined {
    const { members, idOf } = this.#options;
    const known = this.#parts.machine.table.members.get(memberId);
    return known?.name ?? [...members.keys()].find((name) => idOf(name) === memberId);
  }

  #members(): readonly MemberStatus[] {
    const { machine, transport } = this.#parts;
    const voters = new Set<string>(machine.applied().confState.voters);
    const peers = transport.peers();
    return [...machine.table.members.values()].map(({ memberId, name, address }) => ({
      id: name,
      address: this.#options.members.get(name) ?? address,
      role: voters.has(memberId) ? 'voter' : 'learner',
      connectionError: peers.find(({ id }) => id === memberId)?.reason,
    }));
  }

  #requireRunning(): void {
    if (this.#state === 'running') return;
    const what = this.#state === 'removed' ? 'was removed' : `has ${this.#state}`;
    throw stoppedError(`Request rejected: the member "${this.#options.name}" ${what}`);
  }
}

/** The WAL's errors recommend `keelson` commands, which manage only the store. */
function withOwnRemedy(error: unknown): unknown {
  if (!hasCode(error, 'RAFT_LOG_DAMAGED')) return error;
  return raftError(error.code, error.message.replace(/Back up the .*$/s, REMEDY));
}
