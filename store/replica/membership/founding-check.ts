/** Keeps the members of another founding out of Raft, and reports them (S69). */
import { sharesHost } from '../../../base/peer-address';
import type { Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import type { PeerTransportOptions } from '../../../raft';
import type { MemberTable } from '../../../raft/service';
import {
  compareFoundings,
  describeSize,
  markIn,
  memberOfMark,
  TWO_FOUNDINGS_REMEDY,
  type LogMarks,
  type StoreSize,
} from '../../founding';
import { logMark, recordedLogs } from './log-mark';

type Foundings = NonNullable<PeerTransportOptions['foundings']>;
type Hello = Parameters<Foundings['objection']>[0];

/** A peer dials at least once per election timeout, so one that is silent for this long is gone. */
const CONFLICT_LASTS_MS = 10_000;
const LOG_INTERVAL_MS = 60_000;
/** Any program that reaches the peer port can claim to be a member. */
const CONFLICTS_MAX = 16;
const PROVEN = 'another founding';
const UNPROVEN = 'removed or another founding';
/** The end of a rejection. A peer's text is not repeated, only its figures. */
const REJECTER_SIZE = /revision (\d+)(?: with (\d+) keys?)?$/;

export interface FoundingCheckOptions {
  readonly name: string;
  readonly identity: { readonly memberId: string; readonly logId: string };
  readonly table: () => MemberTable;
  /** The logs that this member agreed to at its first start, until the table has them. */
  readonly agreedLogs: LogMarks;
  readonly size: () => StoreSize;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface OtherMember {
  readonly memberId: string;
  readonly address: string;
  /** False if the two only have no log in common. */
  readonly isProven: boolean;
}

interface Conflict {
  readonly address: string;
  readonly text: string;
  readonly seenMs: number;
  readonly loggedMs: number;
}

/** One member's view of its founding. */
export class FoundingCheck implements Foundings {
  readonly #options: FoundingCheckOptions;
  /** The member's table lacks this mark until it has applied its first contact. */
  readonly #ownLog: string;
  /** By the other member's ID, the most recent last. */
  readonly #conflicts = new Map<string, Conflict>();

  constructor(options: FoundingCheckOptions) {
    this.#options = options;
    this.#ownLog = logMark(options.identity);
  }

  announce(): StoreSize & { readonly logs: LogMarks } {
    const { members, removed } = this.#options.table();
    const recorded = recordedLogs(members.values());
    const awaited = this.#options.agreedLogs.filter((mark) => {
      const memberId = memberOfMark(mark);
      return markIn(recorded, memberId) === undefined && !removed.has(memberId);
    });
    return { ...this.#options.size(), logs: [...recorded, ...awaited].sort() };
  }

  /** The announced logs, with this member's own even if the cluster has not recorded it. */
  knownLogs(): LogMarks {
    const { identity } = this.#options;
    const others = this.announce().logs.filter((mark) => memberOfMark(mark) !== identity.memberId);
    return [logMark(identity), ...others].sort();
  }

  /** A sentence for each member of another founding that is still running. */
  conflicts(): readonly string[] {
    const sinceMs = this.#options.clock.monotonicMs() - CONFLICT_LASTS_MS;
    return [...this.#conflicts.values()].flatMap((it) => (it.seenMs > sinceMs ? it.text : []));
  }

  objection({ memberId, address, founding }: Hello): ReturnType<Foundings['objection']> {
    if (founding === undefined) return undefined;
    const own = this.announce();
    const relation = compareFoundings(own.logs, founding.logs);
    // Replacements can leave two foundings without a log in common. Nothing then shows that the
    // sender is the one that was removed here, so it is not dismissed. Nor is it a member that was
    // just added, which would know this member's log.
    const isUnrelated = relation === 'unknown' && own.logs.length > 0 && founding.logs.length > 0;
    const isOther = isUnrelated
      ? !this.#options.table().members.has(memberId) && !founding.logs.includes(this.#ownLog)
      : relation === 'other';
    if (relation === 'same') this.#forget(address);
    if (!isOther) return undefined;
    const isProven = !isUnrelated;
    this.#report({ memberId, address, isProven }, founding);
    return { isProven, text: `${isProven ? PROVEN : UNPROVEN}, at ${describeSize(own)}` };
  }

  isAgreedLog(hello: Hello): boolean {
    const agreed = markIn(this.announce().logs, hello.memberId);
    return agreed === undefined || agreed === logMark(hello);
  }

  onRejected(memberId: string, address: string, message: string): void {
    const [, revision, keys] = REJECTER_SIZE.exec(message) ?? [];
    if (revision === undefined) return;
    const size = {
      revision: Number(revision),
      keys: keys === undefined ? undefined : Number(keys),
    };
    this.#report({ memberId, address, isProven: !message.includes(UNPROVEN) }, size);
  }

  #report({ memberId, address, isProven }: OtherMember, theirs: StoreSize): void {
    const { name, size, clock, logger } = this.#options;
    const relation = isProven
      ? 'belongs to another founding of this cluster'
      : 'has no log in common with this one. Either was removed long ago, or is of another founding';
    const text =
      `the member at ${address} ${relation}: it is at ${describeSize(theirs)}, and ${name} at ` +
      describeSize(size());
    const seenMs = clock.monotonicMs();
    let loggedMs = this.#conflicts.get(memberId)?.loggedMs ?? -Infinity;
    if (!this.#conflicts.delete(memberId) && !this.#makeRoom(seenMs)) return;
    if (seenMs - loggedMs >= LOG_INTERVAL_MS) {
      logger.error(`${text}. ${TWO_FOUNDINGS_REMEDY}`);
      loggedMs = seenMs;
    }
    this.#conflicts.set(memberId, { address, text, seenMs, loggedMs });
  }

  /** A member of this founding has taken the address. */
  #forget(address: string): void {
    for (const [memberId, conflict] of this.#conflicts) {
      if (sharesHost(conflict.address, address)) this.#conflicts.delete(memberId);
    }
  }

  /** Only an entry that could be logged again gives way, which bounds the rate of log lines. */
  #makeRoom(nowMs: number): boolean {
    for (const [memberId, { seenMs }] of this.#conflicts) {
      if (nowMs - seenMs >= LOG_INTERVAL_MS) this.#conflicts.delete(memberId);
    }
    return this.#conflicts.size < CONFLICTS_MAX;
  }
}
