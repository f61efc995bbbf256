/**
 * Finds a write by a client that has lost its lock. Nothing says which keys a lock protects, so
 * that is learnt: a lock protects a key if its contenders write the key only while they hold it.
 */
import { RecentTable } from '../../../base/findings/recent-table';
import { bytesId } from '../../../base/encoding/bytes';
import type { WatchEvent } from '../../kv';
import type { StoreFinding } from '../contract';
import type { Commit, Detector } from './detector';
import { digest, familyOf, keyId, showKey } from './keys';
import { isHeldAt, isLost, type Entry, type Locks } from './locks';
import { inOrder, merged, type Fact, type Moment } from './report';

const KEYS_MAX = 10_000;
const SUSPECTS_MAX = 1000;
const WRITERS_MAX = 32;
const LOCKS_PER_WRITER_MAX = 8;
/** How much of a value tells what kind of value it is. */
const SHAPE_BYTES = 256;

/** How one client has written a key, or a kind of value in a family of keys. */
interface Writer {
  /** The locks that all its unconditional writes relied on; undefined before the first. */
  always?: ReadonlySet<string>;
  /** The last write under each lock, and whether an earlier one was of another key. */
  readonly under: Map<string, Moment & { readonly key: string; readonly isOneOfMany: boolean }>;
}

type Writers = Map<string, Writer>;

/** An unconditional write by a client whose entry was gone. */
interface Suspect extends Moment {
  readonly entry: Entry;
  readonly key: string;
  readonly verb: string;
  readonly sentMs: number;
  /** The locks that the client did hold. */
  readonly held: readonly string[];
  readonly ofKey: Writers;
  /** Only for a write that created its key. */
  readonly ofFamily: Writers | undefined;
  /** Likewise, but with any value. */
  readonly ofNames: Writers | undefined;
}

/** A client's locks at one of its writes. */
interface Standing {
  readonly held: readonly string[];
  readonly gone: readonly Entry[];
  /** The locks that it may have believed to hold. */
  readonly relied: ReadonlySet<string>;
}

/** The `write-without-lock` detector. */
export class LocklessWrites implements Detector {
  readonly #locks: Locks;
  readonly #writers = new RecentTable<string, Writers>(KEYS_MAX);
  readonly #suspects: Suspect[] = [];

  constructor(locks: Locks) {
    this.#locks = locks;
  }

  onCommit(commit: Commit): void {
    const { revision, timeMs, response } = commit;
    const { client, timeMs: sentMs } = response.request;
    const entries = this.#locks.entriesOf(client);
    const { held, gone, relied } = standingOf(entries, response.request.revision, revision);
    for (const event of commit.events) {
      const key = keyId(event.keyValue.key);
      if (entries.some((entry) => entry.key === key)) continue;
      const isBlind = !commit.isConditional(key);
      const ofKey = this.#writersOf(`key ${key}`);
      const isNew = event.previous === undefined;
      const ofFamily = isNew ? this.#writersOf(kindOf(key, event)) : undefined;
      const ofNames = isNew ? this.#writersOf(`names ${familyOf(key)}`) : undefined;
      const write = { revision, timeMs, key };
      // Any client may submit what only the holder then changes.
      note(ofKey, client, held, write, isBlind && !isNew ? relied : undefined);
      if (ofFamily) note(ofFamily, client, held, write, isBlind ? relied : undefined);
      if (ofNames) note(ofNames, client, held, write, relied);
      const verb = event.kind === 'put' ? 'wrote' : 'deleted';
      for (const entry of isBlind ? gone : []) {
        this.#suspect({ ...write, entry, verb, sentMs, held, ofKey, ofFamily, ofNames });
      }
    }
  }

  findings(): StoreFinding[] {
    return merged(
      this.#suspects.flatMap((suspect) => {
        const proof = proofOf(suspect);
        const id = `${suspect.entry.client}\0${familyOf(suspect.key)}`;
        return proof === undefined ? [] : [[id, describe(suspect, proof)] as const];
      }),
    );
  }

  #writersOf(id: string): Writers {
    const writers = this.#writers.get(id) ?? new Map<string, Writer>();
    this.#writers.set(id, writers);
    return writers;
  }

  #suspect(suspect: Suspect): void {
    if (isRefuted(suspect) || this.#suspects.push(suspect) <= SUSPECTS_MAX) return;
    const spare = this.#suspects.findIndex((each) => proofOf(each) === undefined);
    this.#suspects.splice(spare, 1);
  }
}

/** `sentAt` is the revision at the write's request, and `revision` that of the write. */
function standingOf(entries: readonly Entry[], sentAt: number, revision: number): Standing {
  const names = (some: readonly Entry[]): string[] => some.map(({ lock }) => lock.name);
  const holding = entries.filter((entry) => isHeldAt(entry, revision));
  const held = names(holding);
  const heldFrom = ({ held }: Entry): number => held?.revision ?? Infinity;
  const endOf = ({ deleted }: Entry): number => deleted?.revision ?? Infinity;
  const acquired = entries.filter((it) => it.lock.isConfirmed && heldFrom(it) <= sentAt);
  const lastAcquired = new Map(acquired.map((it) => [it.lock.name, heldFrom(it)]));
  // A client that has acquired the lock again has noticed its loss, or has been restarted.
  const ended = entries.filter(
    (it) =>
      // A waiter has no lock to lose.
      it.held !== undefined &&
      endOf(it) < revision &&
      endOf(it) >= (lastAcquired.get(it.lock.name) ?? 0) &&
      !held.includes(it.lock.name),
  );
  // A release that is still in flight may turn out to have come too late.
  const unreleased = ended.filter(({ isReleased }) => !isReleased);
  const heldWhenSent = ended.filter((it) => endOf(it) > sentAt);
  // A write under a newer lock belongs to newer work.
  const newestAt = Math.max(0, ...acquired.filter((it) => holding.includes(it)).map(heldFrom));
  const gone = unreleased.filter((it) => endOf(it) >= newestAt);
  return { held, gone, relied: new Set([...held, ...names(unreleased), ...names(heldWhenSent)]) };
}

function kindOf(key: string, { keyValue }: WatchEvent): string {
  const shape = familyOf(bytesId(keyValue.value.subarray(0, SHAPE_BYTES)));
  return `family ${digest(shape)}${familyOf(key)}`;
}

function note(
  writers: Writers,
  client: string,
  held: readonly string[],
  write: Moment & { readonly key: string },
  relied: ReadonlySet<string> | undefined,
): void {
  if (writers.size >= WRITERS_MAX && !writers.has(client)) return;
  const writer = writers.getOrInsertComputed(client, () => ({ under: new Map() }));
  if (relied !== undefined) writer.always = writer.always?.intersection(relied) ?? relied;
  for (const name of held) {
    const last = writer.under.get(name);
    if (last === undefined && writer.under.size >= LOCKS_PER_WRITER_MAX) continue;
    const isOneOfMany = last !== undefined && (last.isOneOfMany || last.key !== write.key);
    writer.under.set(name, { ...write, isOneOfMany });
  }
}

/** Whether a contender has written without the lock, or another lock has protected this write. */
function isUnprotected(writers: Writers, { entry: { lock }, held }: Suspect): boolean {
  const sets = [...writers].flatMap(([client, { always }]) =>
    always !== undefined && lock.contenders.has(client) ? [always] : [],
  );
  const isAlways = (name: string): boolean => sets.every((set) => set.has(name));
  return writers.size >= WRITERS_MAX || !isAlways(lock.name) || held.some(isAlways);
}

function isRefuted(suspect: Suspect): boolean {
  return [suspect.ofKey, suspect.ofFamily].some((it) => it && isUnprotected(it, suspect));
}

/**
 * A write under the lock that shows what the lock is for. It must be another client's, and in a
 * family one of several, since each client may well note its role in a key of its own.
 */
function proofOf(suspect: Suspect): Fact | undefined {
  const { entry, ofKey, ofFamily = [], ofNames } = suspect;
  if (!entry.lock.isConfirmed || !isLost(entry) || isRefuted(suspect)) return undefined;
  // If any contender may create such a key, the holder's change of it says nothing of its creation.
  const isSubmitted = ofNames !== undefined && isUnprotected(ofNames, suspect);
  for (const [client, { under }] of [...(isSubmitted ? [] : ofKey), ...ofFamily]) {
    const write = under.get(entry.lock.name);
    if (write === undefined || client === entry.client) continue;
    if (write.key !== suspect.key && !write.isOneOfMany) continue;
    return { ...write, text: `${client} wrote "${showKey(write.key)}" under the lock` };
  }
  return undefined;
}

function describe(suspect: Suspect, proof: Fact): StoreFinding {
  const { entry, verb, revision, timeMs, sentMs } = suspect;
  const { client, held, deleted } = entry;
  const key = showKey(suspect.key);
  const lock = `the lock "${showKey(entry.lock.name)}"`;
  const lateMs = (deleted?.timeMs ?? 0) > sentMs ? Math.round(timeMs - sentMs) : undefined;
  const how = `without a condition${lateMs === undefined ? '' : `, ${lateMs} ms after its request`}`;
  const facts: (Fact | undefined)[] = [
    held && { ...held, text: `${client} acquired ${lock}` },
    deleted && { ...deleted, text: `the key "${showKey(entry.key)}" expired or was deleted` },
    proof,
    { revision, timeMs, text: `${client} ${verb} "${key}" ${how}` },
  ];
  return {
    kind: 'write-without-lock',
    client,
    key,
    message: `${client} ${verb} "${key}" after it had lost ${lock}.`,
    remedy:
      "Write in a transaction that compares the create revision of the lock's key: lock.fence, " +
      "or IsOwner() in etcd's Go client. A check before the write is not enough.",
    count: 1,
    timeMs,
    evidence: inOrder(facts),
  };
}
