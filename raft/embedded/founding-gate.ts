/**
 * Keeps a new member out of elections until the founders have agreed (S68). The member runs
 * meanwhile, because a program may await each start before the next. So it asks its peers over
 * their Raft links, and applies the rule of `service/founders.ts` to their answers.
 *
 * A leader's messages always pass. That leader was elected without this member, and its handshake
 * has rejected the log if it knows another one (R66). They raise the term, which opens the gate.
 */
import { backoff } from '../../base/backoff';
import { NO_ID } from '../../base/encoding/hex-id';
import { areLogMarks, markIn, type LogMarks } from '../../base/log-marks';
import { delay } from '../../base/ports/clock';
import type { MemberId, Message } from '../core';
import {
  describeMissingFounders,
  logMark,
  nextFoundingStep,
  type FounderReport,
  type FoundingStep,
  type MemberLog,
  type MemberRecord,
} from '../service';
import { PeerTransport, type PeerTransportOptions, type TransportReceiver } from '../transport';
import type { FoundedTable } from './member-table';
import { writeAgreedLogs, type OpenDirectory } from './open-directory';
import type { EmbeddedOptions } from './options';
import { encodeJson } from './value-codec';

const POLL_MS = { first: 10, max: 250 };
const ROUND_MS = 2_000;
const LOG_DELAY_MS = 6_000;
const LOG_INTERVAL_MS = 10_000;

interface Question {
  readonly kind: 'foundingQuestion';
  readonly round: string;
}

interface Answer extends Pick<FounderReport, 'stage' | 'logs' | 'hasSeenAsker'> {
  readonly kind: 'foundingAnswer';
  readonly round: string;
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
  readonly #answers = new Map<string, Answer>();
  #agreedLogs: LogMarks | undefined;
  #shownLogs: LogMarks;
  #rounds = 0;
  #round = '';
  #reason = 'the other members have yet to respond';

  constructor(options: EmbeddedOptions, { wal, agreedLogs }: OpenDirectory, owner: GateOwner) {
    this.#options = options;
    this.#owner = owner;
    this.#identity = wal.identity;
    this.#agreedLogs = agreedLogs;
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
    await writeAgreedLogs(this.#options.disk, logs);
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
    const endMs = clock.monotonicMs() + ROUND_MS;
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
  }

  #decide(): FoundingStep {
    const { name, directory } = this.#options;
    const { memberId } = this.#identity;
    const own = { memberId, name, log: logMark(this.#identity), shownLogs: this.#shownLogs };
    const peers = [...this.#owner.table().members.values()].filter((each) => each.name !== name);
    const reports = peers.map((each) => this.#report(each));
    const step = nextFoundingStep(own, reports);
    if (step !== undefined) return step;
    const missing = peers.flatMap((each) => this.#whyMissing(each) ?? []);
    return { kind: 'wait', reason: describeMissingFounders(missing, directory) };
  }

  #report({ memberId, name }: MemberRecord): FounderReport {
    const answer = this.#answers.get(memberId);
    if (answer === undefined) {
      return { memberId, name, stage: 'unknown', logs: [], hasSeenAsker: false };
    }
    const own = this.#owner.table().founders.join();
    const obstacle =
      `${name} was first started with ${answer.founders}, but this member with ${own}. All ` +
      'founders need the same "members", and one that had others needs a new directory';
    return { ...answer, memberId, name, ...(answer.founders !== own && { obstacle }) };
  }

  #whyMissing({ memberId, name }: MemberRecord): string | undefined {
    const stage = this.#answers.get(memberId)?.stage;
    if (stage === 'empty' || stage === 'founded') return undefined;
    if (stage === 'running') return `${name} has run before, and no leader has called`;
    const peers = this.#owner.transport().peers();
    const { address, reason } = peers.find(({ id }) => id === memberId) ?? {};
    return `${name} at ${address} does not respond${reason === undefined ? '' : ` (${reason})`}`;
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
