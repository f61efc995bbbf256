/**
 * Reconstructs every member's durable log from the bytes that it synced. Checks log matching and
 * leader completeness with a running hash (Raft §3.5, §3.6). Votes and acknowledgements must be
 * durable before they are sent (R1, R2), and durable state must never be lost (R63, R65).
 */
import type { Complaints } from './complaints';
import {
  ENTRY,
  isInstalled,
  readBatch,
  readSeal,
  SEAL,
  SNAPSHOT_MARK,
  TRUNCATE,
  type SeenRecord,
} from './log-bytes';

/** The fields of a message that imply durable state on its sender. */
export interface SeenPromise {
  readonly kind: string;
  readonly from: string;
  readonly to: string;
  readonly term: number;
  readonly isGranted?: boolean;
  readonly isInstalled?: boolean;
  readonly index?: number;
  readonly result?: { readonly kind: string; readonly matchIndex?: number };
}

/** Whether the members that hold an entry could have committed it. */
export type Decides = (index: number, holds: (id: string) => boolean) => boolean;

interface LogEntry {
  readonly term: number;
  readonly kind: number;
  readonly length: number;
  /** Running hash of this entry and all earlier ones. */
  readonly hash: number;
}

/** The durable log and hard state of one member. */
class DiskLog {
  /** Index of the entry before the first known one. */
  base = 0;
  baseHash = 0;
  entries: LogEntry[] = [];
  term = 0;
  vote: string | undefined;
  commitIndex = 0;
  /** Fingerprint of the changes in the last batch. */
  lastContent = '';
  /** The member has cut its log at a hole. `entries` stays what it must vote by (R65). */
  cut: 'no' | 'announced' | 'refilling' = 'no';

  get lastIndex(): number {
    return this.base + this.entries.length;
  }

  at(index: number): LogEntry | undefined {
    return this.entries[index - this.base - 1];
  }

  hashAt(index: number): number | undefined {
    return index === this.base ? this.baseHash : this.at(index)?.hash;
  }

  cutFrom(index: number): void {
    this.entries.length = Math.max(0, Math.min(this.entries.length, index - this.base - 1));
  }
}

/** Tracks every member's durable log, and the committed entries. */
export class LogObserver {
  readonly #complaints: Complaints;
  readonly #disks = new Map<string, DiskLog>();
  /** Running hash by index and term. All logs that contain an entry must agree on it. */
  readonly #known = new Map<string, number>();
  readonly #committed = new Map<number, { readonly term: number; readonly hash: number }>();
  #lastCommitted = 0;

  constructor(complaints: Complaints) {
    this.#complaints = complaints;
  }

  /** Records a batch that member `id` has synced. */
  synced(id: string, bytes: Uint8Array): void {
    const disk = this.#disk(id);
    const records = readBatch(bytes);
    const changes = records.filter(isChange);
    const content = changes.map(({ type, index, term, crc }) => [type, index, term, crc]).join();
    const isAtBegin = records.some((each) => each.type === SNAPSHOT_MARK && !isInstalled(each));
    // Opening the log copies the last batch into a new segment. That batch may have overwritten its
    // own first entries, which then do not fit the resulting log, so the copy is skipped.
    const isCopy = isAtBegin && content === disk.lastContent;
    const isCut = disk.cut === 'announced';
    if (isCut) disk.cut = 'refilling';
    for (const record of isCopy || isCut ? [] : changes) {
      if (record.type === ENTRY) this.#entry(id, disk, record);
      else if (record.type === TRUNCATE) disk.cutFrom(record.index);
      else this.#installed(id, disk, record);
    }
    disk.lastContent = content;
    for (const record of records) if (record.type === SEAL) this.#sealed(id, disk, record);
  }

  /** Checks that a member cuts only a damaged log, and remembers the whole of it as `end`. */
  cut(id: string, end: { index: number; term: number }, isDamaged: boolean): void {
    const disk = this.#disk(id);
    const { lastIndex } = disk;
    const term = disk.at(lastIndex)?.term ?? this.#committed.get(lastIndex)?.term ?? 0;
    if (!isDamaged || end.term < term || (end.term === term && end.index < lastIndex)) {
      this.#complaints.add('durable state never regresses', { id, end, lastIndex, term });
    }
    disk.cut = 'announced';
  }

  /** Checks that the state which an outgoing message implies is already durable. */
  sent(message: SeenPromise): void {
    const { kind, from, to, term } = message;
    const disk = this.#disk(from);
    const isDurable = ((): boolean => {
      switch (kind) {
        case 'requestVote':
          return disk.term > term || (disk.term === term && disk.vote === from);
        case 'requestVoteResponse':
          if (message.isGranted !== true) return disk.term >= term;
          return disk.term > term || (disk.term === term && disk.vote === to);
        case 'appendEntriesResponse':
          return disk.term >= term && disk.lastIndex >= (message.result?.matchIndex ?? 0);
        case 'installSnapshotResponse':
          return message.isInstalled !== true || disk.lastIndex >= (message.index ?? 0);
        default:
          return true;
      }
    })();
    if (isDurable) return;
    const { lastIndex, vote } = disk;
    this.#complaints.add('votes and acknowledgements follow the sync', {
      message,
      disk: { term: disk.term, vote, lastIndex },
    });
  }

  /** Records that a member has applied up to `index`, whose term it reports as `term`. */
  applied(id: string, index: number, term: number, mayCommit: Decides): void {
    const disk = this.#disk(id);
    const hash = disk.hashAt(index);
    if (hash === undefined) {
      if (index > disk.base) {
        const { lastIndex } = disk;
        this.#complaints.add('only what is durable is applied', { id, index, lastIndex });
      }
      return;
    }
    const known = this.#committed.get(index);
    if (known === undefined) {
      this.#committed.set(index, { term, hash });
      this.#lastCommitted = Math.max(this.#lastCommitted, index);
      this.#checkSurvives(index, hash, mayCommit);
    } else if (known.hash !== hash || known.term !== term) {
      this.#complaints.add('committed entries never differ', {
        id,
        index,
        term,
        knownTerm: known.term,
      });
    }
  }

  /** Checks that the log of the leader of `term` conflicts with no earlier committed entry. */
  leads(id: string, term: number): void {
    const disk = this.#disk(id);
    for (let index = disk.base + 1; index <= disk.lastIndex; index++) {
      const known = this.#committed.get(index);
      const hash = disk.hashAt(index);
      if (known === undefined || known.term >= term || known.hash === hash) continue;
      this.#complaints.add('a leader has every committed entry', { id, term, index });
      return;
    }
  }

  /** Counts the configuration changes in a log that no member has applied yet (R51). */
  unappliedChanges(id: string): number {
    const disk = this.#disk(id);
    let count = 0;
    for (let index = Math.max(this.#lastCommitted, disk.base) + 1; index <= disk.lastIndex; index++)
      if (disk.at(index)?.kind === 1) count += 1;
    return count;
  }

  /** Total and largest size, in bytes, of a log's entries of `term` above `commitIndex`. */
  uncommittedBytes(id: string, term: number, commitIndex: number): { sum: number; max: number } {
    const disk = this.#disk(id);
    let sum = 0;
    let max = 0;
    for (let index = disk.lastIndex; index > Math.max(commitIndex, disk.base); index--) {
      const entry = disk.at(index);
      if (entry?.term !== term) break;
      sum += entry.length;
      max = Math.max(max, entry.length);
    }
    return { sum, max };
  }

  #disk(id: string): DiskLog {
    return this.#disks.getOrInsertComputed(id, () => new DiskLog());
  }

  #entry(id: string, disk: DiskLog, { index, term, kind, crc, length }: SeenRecord): void {
    const before = disk.hashAt(index - 1);
    if (before === undefined) {
      // Entries in the released prefix of the log are ignored if they are written again.
      if (index > disk.base) {
        const { lastIndex } = disk;
        this.#complaints.add('durable state never regresses', { id, index, lastIndex });
      }
      return;
    }
    const hash = mix(mix(mix(before, term), kind), crc);
    const committed = this.#committed.get(index);
    // A partitioned member may append entries that lose, but may never replace a committed one.
    if (
      committed !== undefined &&
      disk.hashAt(index) === committed.hash &&
      hash !== committed.hash
    ) {
      this.#complaints.add('committed entries never differ', {
        id,
        index,
        term,
        knownTerm: committed.term,
        what: 'a log has another',
      });
    }
    const place = `${index} ${term}`;
    const known = this.#known.get(place);
    if (known === undefined) this.#known.set(place, hash);
    else if (known !== hash) this.#complaints.add('logs match', { id, index, term });
    if (disk.hashAt(index) !== hash) disk.cutFrom(index);
    else if (index < disk.lastIndex) return;
    if (index > disk.lastIndex) disk.entries.push({ term, kind, length, hash });
  }

  #installed(id: string, disk: DiskLog, { index, term }: SeenRecord): void {
    const committed = this.#committed.get(index);
    if (committed?.term !== term) {
      this.#complaints.add('a snapshot matches the committed log', { id, index, term, committed });
      return;
    }
    // The snapshot replaces the prefix. If its last entry matches, the suffix stays (Raft §5.1).
    if (disk.hashAt(index) === committed.hash) return;
    Object.assign(disk, { base: index, baseHash: committed.hash, entries: [] });
  }

  #sealed(id: string, disk: DiskLog, record: SeenRecord): void {
    const seal = readSeal(record);
    const { lastIndex, term, vote } = disk;
    if (seal.lastIndex >= lastIndex) disk.cut = 'no';
    else if (disk.cut === 'no') {
      this.#complaints.add('durable state never regresses', { id, seal, lastIndex });
    }
    if (seal.term < term) this.#complaints.add('term never falls', { id, seal, term });
    if (seal.term === term && vote !== undefined && seal.vote !== vote) {
      this.#complaints.add('one vote per member and term', { id, seal, vote });
    }
    Object.assign(disk, { term: seal.term, vote: seal.vote, commitIndex: seal.commitIndex });
  }

  /** Checks that a committed entry is durable on a quorum (R2, R20). */
  #checkSurvives(index: number, hash: number, mayCommit: Decides): void {
    const holds = (id: string): boolean => {
      const disk = this.#disk(id);
      return disk.base >= index || disk.hashAt(index) === hash;
    };
    if (mayCommit(index, holds)) return;
    const holders = [...this.#disks.keys()].filter(holds);
    this.#complaints.add('applied entries are durable on a quorum', { index, holders });
  }
}

/** Whether a record changes what the log holds. */
function isChange(record: SeenRecord): boolean {
  const isMark = record.type === SNAPSHOT_MARK && isInstalled(record);
  return record.type === ENTRY || record.type === TRUNCATE || isMark;
}

/** FNV-1a over the bytes of a number below 2^53, with a final spread. */
function mix(hash: number, value: number): number {
  let next = Math.imul(hash ^ (value >>> 0), 0x0100_0193);
  next = Math.imul(next ^ Math.floor(value / 0x1_0000_0000), 0x0100_0193);
  next ^= next >>> 15;
  return Math.imul(next, 0x2c1b_3c6d) ^ (next >>> 13);
}
