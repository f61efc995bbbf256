/**
 * Keeps a new member out of elections until the founders have agreed (S68). The member runs
 * meanwhile, because a program may await each start before the next. So it asks its peers over
 * their Raft links, and lets `decide` judge their answers.
 *
 * A leader's messages always pass. That leader was elected without this member, and its handshake
 * has rejected the log if it knows another one (R66). They raise the term, which opens the gate.
 */
import { assert } from '../../base/assert';
import { backoff } from '../../base/backoff';
import { NO_ID } from '../../base/encoding/hex-id';
import { areLogMarks, markIn, type LogMarks } from '../../base/log-marks';
import { delay } from '../../base/ports/clock';
import type { MemberId, Message } from '../core';
import { decide, type Decision, type PeerReport } from '../identity';
import { logMark, type MemberLog, type MemberRecord } from '../service';
import { PeerTransport, type PeerTransportOptions, type TransportReceiver } from '../transport';
import type { FoundedTable } from './member-table';
import type { OpenDirectory } from './open-directory';
import type { EmbeddedOptions } from './options';
import { encodeJson } from './value-codec';

const POLL_MS = { first: 10, max: 250 };
/** The limit doubles whenever a connected peer needs longer. */
const FIRST_ROUND_MS = 2_000;
/** Keeps the doubling within the range of a timer. */
const ROUND_MS_MAX = 3_600_000;
const LOG_DELAY_MS = 6_000;
const LOG_INTERVAL_MS = 10_000;

/** The handshakes stop a member that has lost its directory, so it needs no remedy from here. */
const FOUNDER = {
  intent: 'found',
  mayFound: true,
  listenMs: 0,
  recovery: '',
  remedies: { replace: () => '', add: '', adopt: '' },
} as const;

interface Question {
  readonly kind: 'foundingQuestion';
  readonly round: string;
}

interface Answer {
  readonly kind: 'foundingAnswer';
  readonly round: string;
  /** A member has `founded` the cluster until it sees an election. */
  readonly stage: 'empty' | 'founded' | 'running';
  readonly logs: LogMarks;
  readonly hasSeenAsker: boolean;
  /** The names of the founders, with commas. */
  readonly founders: string;
}

/** The rest of the member. It is used only once the member runs. */
export interface GateOwner {
  readonly transport: () => Pick<PeerTransport, 'peers' | 'sendApplication'>;
  readonly table: () => FoundedTable;
  readonly term: () => number;
}

/** A transport that delivers only what the gate lets pass, and only from the agreed logs. */
export class GatedTransport extends PeerTransport {
  readonly #gate: FoundingGate;

  constructor(options: PeerTransportOptions, gate: FoundingGate) {
    super({
      ...options,
      foundings: {
        isAgreedLog: (hello) => gate.isAgreedLog(hello),
        // The logs alone tell another founding, so the hello needs no more.
        announce: () => ({ logs: [], revision: 0 }),
        objection: () => undefined,
        onRejected: () => undefined,
      },
    });
    this.#gate = gate;
  }

  override start(receiver: TransportReceiver): Promise<void> {
    return super.start({
      ...receiver,
      receive: (messages) => receiver.receive(this.#gate.filter(messages)),
    });
  }
}

/** One member's part in the founding of its cluster. */
export class FoundingGate {
  readonly #options: EmbeddedOptions;
  readonly #owner: GateOwner;
  readonly #identity: OpenDirectory['wal']['identity'];
  readonly #hints: OpenDirectory['hints'];
  readonly #answers = new Map<string, Answer>();
  #agreedLogs: LogMarks | undefined;
  #shownLogs: LogMarks;
  #roundMs = FIRST_ROUND_MS;
  #rounds = 0;
  #round = '';
  #reason = 'the other members have yet to respond';

  constructor(options: EmbeddedOptions, { wal, hints }: OpenDirectory, owner: GateOwner) {
    this.#options = options;
    this.#owner = owner;
    this.#identity = wal.identity;
    this.#hints = hints;
    this.#agreedLogs = hints.value.founders;
    this.#shownLogs = [logMark(wal.identity)];
  }

  /** What the member waits for. Undefined once it may vote. */
  get obstacle(): string | undefined {
    return this.#isOpen() ? undefined : this.#reason;
  }

  /** The messages that may reach Raft. */
  filter(messages: readonly Message[]): readonly Message[] {
    if (this.#isOpen()) return messages;
    return messages.filter(({ kind }) => kind === 'appendEntries' || kind === 'heartbeat');
  }

  /** False if the founders have agreed on another log for the member. */
  isAgreedLog(peer: MemberLog): boolean {
    const agreed = markIn(this.#agreedLogs ?? [], peer.memberId);
    return agreed === undefined || agreed === logMark(peer);
  }

  /** Ignores any message that is not its own. */
  receive(from: MemberId, message: unknown): void {
    const given = message as Question | Answer | null;
    if (given?.kind === 'foundingQuestion' && typeof given.round === 'string') {
      this.#send(from, this.#answer(from, given));
    } else if (given?.kind === 'foundingAnswer' && given.round === this.#round) {
      if (areLogMarks(given.logs)) this.#answers.set(from, given);
    }
  }

  /** Resolves once the member may vote, or `signal` has aborted. */
  async run(signal: AbortSignal): Promise<void> {
    if (this.#isOpen()) return;
    const logs = (await this.#agree(signal)) ?? (await this.#learnLogs(signal));
    if (logs === undefined || signal.aborted) return;
    await this.#hints.update({ founders: logs });
    this.#agreedLogs = logs;
  }

  /** Undefined if a leader has called first. */
  async #agree(signal: AbortSignal): Promise<LogMarks | undefined> {
    const { clock, logger } = this.#options;
    let logMs = clock.monotonicMs() + LOG_DELAY_MS;
    for (let repeats = 0; ;) {
      await this.#ask(repeats, signal);
      if (signal.aborted || this.#isOpen()) return undefined;
      const step = this.#decide();
      assert(
        'logs' in step || step.kind === 'wait',
        'answers without a list lead only to a founding',
      );
      if (step.kind === 'found') return step.logs;
      this.#shownLogs = step.kind === 'propose' ? step.logs : [logMark(this.#identity)];
      repeats = step.reason === this.#reason ? repeats + 1 : 0;
      this.#reason = step.reason;
      if (clock.monotonicMs() < logMs) continue;
      logMs = clock.monotonicMs() + LOG_INTERVAL_MS;
      logger.warn('waiting to found the cluster', { reason: step.reason });
    }
  }

  /** The logs that the others have agreed on. After a restart, its table has none for a while. */
  async #learnLogs(signal: AbortSignal): Promise<LogMarks | undefined> {
    if (!signal.aborted) await this.#ask(0, signal);
    const own = logMark(this.#identity);
    const founded = [...this.#answers.values()].filter(({ stage }) => stage !== 'empty');
    return founded.find(({ logs }) => logs.includes(own))?.logs;
  }

  /** A member that waits to be added has an empty table, and a sole founder has no peers. */
  #isOpen(): boolean {
    const { term, table } = this.#owner;
    return this.#agreedLogs !== undefined || term() > 0 || table().members.size < 2;
  }

  /** Repeats the question, which is lost if a link is not open in both directions yet. */
  async #ask(repeats: number, signal: AbortSignal): Promise<void> {
    const { clock } = this.#options;
    const endMs = clock.monotonicMs() + this.#roundMs;
    const awaited = (): MemberId[] => {
      const peers = this.#owner.transport().peers();
      return peers.flatMap(({ id, isConnected }) =>
        isConnected && !this.#answers.has(id) ? id : [],
      );
    };
    // An answer counts only in the round that has asked for it, and only in this run.
    this.#round = `${this.#identity.incarnation}/${this.#rounds++}`;
    this.#answers.clear();
    let attempts = repeats;
    do {
      for (const id of awaited()) this.#send(id, { kind: 'foundingQuestion', round: this.#round });
      await delay(clock, backoff(POLL_MS, attempts++), signal);
    } while (!signal.aborted && awaited().length > 0 && clock.monotonicMs() < endMs);
    if (awaited().length > 0) this.#roundMs = Math.min(2 * this.#roundMs, ROUND_MS_MAX);
  }

  #decide(): Decision {
    const { name, clusterId, directory: location } = this.#options;
    const members = [...this.#owner.table().members.values()];
    const reports = members.filter((each) => each.name !== name).map((each) => this.#report(each));
    return decide(
      { ...FOUNDER, name, clusterId, members, location },
      {
        reports,
        emptied: [],
        backups: { kind: 'none' },
        ownLog: logMark(this.#identity),
        shownLogs: this.#shownLogs,
      },
    );
  }

  #report(listed: MemberRecord): PeerReport {
    const { memberId, name } = listed;
    const answer = this.#answers.get(memberId);
    if (answer === undefined) {
      const peer = this.#owner
        .transport()
        .peers()
        .find(({ id }) => id === memberId);
      const address = peer?.address ?? listed.address;
      return { listed: { ...listed, address }, reason: peer?.reason ?? 'no answer' };
    }
    const { stage, logs, hasSeenAsker, founders } = answer;
    const own = this.#owner.table().founders.join();
    const objection =
      `${name} was first started with ${founders}, but this member with ${own}. All founders ` +
      'need the same "members", and one that had others needs a new directory';
    const status = {
      clusterId: this.#options.clusterId,
      memberId,
      name,
      role: stage === 'empty' ? 'empty' : 'follower',
      term: stage === 'running' ? 1 : 0,
      appliedIndex: 0,
      founding: { logs, objection: founders === own ? undefined : objection },
    };
    return { listed, status, hasSeenAsker };
  }

  #answer(from: MemberId, { round }: Question): Answer {
    const { members, founders } = this.#owner.table();
    const beforeElection = this.#isOpen() ? 'founded' : 'empty';
    return {
      kind: 'foundingAnswer',
      round,
      founders: founders.join(),
      stage: this.#owner.term() > 0 ? 'running' : beforeElection,
      logs: this.#agreedLogs ?? (this.#isOpen() ? [] : this.#shownLogs),
      hasSeenAsker: (members.get(from)?.logId ?? NO_ID) !== NO_ID,
    };
  }

  #send(to: MemberId, message: Question | Answer): void {
    this.#owner.transport().sendApplication(encodeJson(message), to, { isUrgent: true });
  }
}
