/** Random commands on a few keys and leases, and the comparison of their effects. */
import { bytesId } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import type { SeededRandom } from '../../../base/ports/random';
import type { AuthChange } from '../../auth';
import type { Command, CommandBody } from '../../command';
import { MemoryEngine } from '../../engine';
import type { Compare, KeyRange, Operation, Revision, Txn, WatchEvent } from '../../kv';
import { DEFAULT_TUNING } from '../../tuning';
import { StateImport } from '../snapshot/state-import';
import type { StateStore } from '../state-store';
import { ALL, at, Bench, CLUSTER, CONF, put } from '../test-support';

export const LEASES = ['00000000000000a1', '00000000000000a2', '00000000000000a3'];
export const KEYS = 40;

export class Commands {
  readonly #random: SeededRandom;
  revision = 1;
  #sequence = 0;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  /** Opens the session of {@link next} as entry 1, and lets a user write the lower keys. */
  setUp(): CommandBody[] {
    const range = { start: keyOf(0), end: keyOf(KEYS - 8) };
    const permission = { kind: 'readWrite', range } as const;
    const changes = ['root', 'user'].flatMap((name): AuthChange[] => [
      { kind: 'userAdd', user: name, passwordHash: '' },
      { kind: 'roleAdd', role: name },
      { kind: 'userGrantRole', user: name, role: name },
    ]);
    changes.push({ kind: 'roleGrantPermission', role: 'user', permission });
    changes.push({ kind: 'enable', tokenSecret: 'ab'.repeat(32) });
    return [
      { kind: 'openSession', token: 7, sessionsMax: 4 },
      ...changes.map((change) => ({ kind: 'auth', change }) as const),
    ];
  }

  /** Some writes are repeated or expired, lack permission, or meet an alarm. */
  next(authRevision: number): CommandBody & Pick<Command, 'caller' | 'writeId'> {
    const random = this.#random;
    if (random.below(12) === 0) {
      const alarm = { kind: 'noSpace', memberId: CONF.voters[0] ?? NO_ID } as const;
      return { kind: 'alarm', alarm, isRaised: random.below(5) === 0 };
    }
    const body = this.body();
    if (body.kind !== 'txn') return body;
    const sequence = Math.max(1, ++this.#sequence - random.pick([0, 0, 0, 0, 0, 0, 1, 9]));
    const writeId = { sessionId: 1, token: 7, sequence, firstPending: Math.max(1, sequence - 4) };
    const caller = { user: 'user', authRevision };
    return { ...body, ...random.pick([{}, { writeId }, { writeId }, { writeId, caller }]) };
  }

  /** A command that no session, permission or alarm concerns. */
  body(): CommandBody {
    const random = this.#random;
    const leaseId = random.pick(LEASES);
    const choice = random.below(20);
    if (choice < 8) return { kind: 'txn', txn: this.#fill() };
    if (choice < 14) return { kind: 'txn', txn: this.txn(() => this.#operation(2)) };
    if (choice < 15) return { kind: 'deleteRange', range: this.range(), withPrevious: true };
    if (choice < 17) return { kind: 'leaseGrant', leaseId, ttlSeconds: 5 };
    if (choice < 18) return { kind: 'leaseRevoke', leaseId };
    if (choice < 19) return { kind: 'leaseExpire', term: 1, leaseIds: [leaseId, ...LEASES] };
    return { kind: 'compact', revision: this.past() };
  }

  txn(operation: () => Operation): Txn {
    const some = <T>(make: () => T, max: number): T[] =>
      Array.from({ length: this.#random.below(max) }, make);
    const compare = some(() => this.#compare(), 2);
    return { compare, success: some(operation, 5), failure: some(operation, 4) };
  }

  read(): Operation {
    const random = this.#random;
    const selection = random.pick([
      {},
      {},
      { sortBy: 'modRevision', order: 'descending' } as const,
    ]);
    return {
      kind: 'range',
      range: this.#target(),
      limit: random.pick([0, 0, 1, 3]),
      selection,
      revision: random.below(4) === 0 ? this.past() : at(0),
      keysOnly: random.below(4) === 0,
      countOnly: random.below(4) === 0,
    };
  }

  range(): KeyRange {
    const start = this.#random.below(KEYS);
    const end = start + this.#random.below(KEYS / 2) - Math.min(start, 1);
    return {
      start: start === 0 ? ALL.start : keyOf(start),
      end: end < KEYS ? keyOf(end) : undefined,
    };
  }

  past(): Revision {
    return at(Math.max(1, this.revision - this.#random.below(8)));
  }

  /** Neighbouring or scattered keys on one lease, or on none. */
  #fill(): Txn {
    const random = this.#random;
    const first = random.below(KEYS);
    const stride = random.pick([1, 1, 3]);
    const leaseId = random.pick([NO_ID, ...LEASES]);
    const success = Array.from({ length: 1 + random.below(12) }, (_, i) =>
      this.#put(keyOf((first + i * stride) % KEYS), leaseId),
    );
    return { compare: [], success, failure: [] };
  }

  #put(key: Uint8Array, leaseId: string): Operation {
    const value = new Uint8Array(this.#random.below(30)).fill(this.#random.below(256));
    return { kind: 'put', key, value, leaseId, withPrevious: this.#random.below(2) === 0 };
  }

  #operation(depth: number): Operation {
    const random = this.#random;
    const key = keyOf(random.below(KEYS));
    const choice = random.below(depth === 0 ? 8 : 9);
    if (choice < 2) return this.#put(key, random.pick([NO_ID, NO_ID, ...LEASES]));
    if (choice < 3)
      return { ...put('', ''), key, ignoreValue: true, ignoreLease: true } as Operation;
    if (choice < 5) return this.read();
    if (choice < 8) {
      return { kind: 'deleteRange', range: this.#target(), withPrevious: random.below(2) === 0 };
    }
    return { kind: 'txn', txn: this.txn(() => this.#operation(depth - 1)) };
  }

  #target(): Compare['range'] {
    return this.#random.below(3) === 0 ? { key: keyOf(this.#random.below(KEYS)) } : this.range();
  }

  #compare(): Compare {
    const operator = this.#random.pick(['greater', 'less'] as const);
    return { range: this.#target(), operator, target: 'version', number: this.#random.below(4) };
  }
}

/** Keys that share prefixes, in the order of their numbers. */
export function keyOf(number: number): Uint8Array {
  return Uint8Array.of(1 + (number >> 2), ...([[], [0], [0, 0], [255]][number & 3] ?? []));
}

/** Makes results comparable, whatever holds their bytes. */
function plain(value: unknown): unknown {
  if (value instanceof Uint8Array) return bytesId(value);
  if (value instanceof Error) return (value as Error & { code?: string }).code ?? value;
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, each]) => [name, plain(each)]),
  );
}

export function expectSame(what: string, found: unknown, wanted: unknown): void {
  const [a, b] = [found, wanted].map((each) => JSON.stringify(plain(each)));
  if (a !== b) throw new Error(`${what} differs:\n${a}\n${b}`);
}

/** The state that a receiver makes of an export, which it verifies. */
export async function exported(store: StateStore, tuning = DEFAULT_TUNING): Promise<Bench> {
  const source = store.export();
  const engine = new MemoryEngine();
  const sink = new StateImport({ engine, clusterId: CLUSTER, tuning, ...(await source.meta()) });
  for (let piece; (piece = await source.next(4_000));) await sink.write(piece);
  source.close();
  await sink.finish();
  return Bench.open(engine, { tuning });
}

/** The events of one revision, in as many parts as the state needs. */
export async function eventsOf(
  { events }: StateStore,
  revision: Revision,
): Promise<readonly WatchEvent[]> {
  const { obstacle, changes } = await events.read(revision, { eventsMax: 1 });
  if (obstacle === undefined) return changes[0]?.events ?? [];
  const all: WatchEvent[] = [];
  for (let fromSub: number | undefined = 0; fromSub !== undefined;) {
    const part = await events.readPart({ revision, fromSub, needs: () => 'previous' });
    all.push(...part.events);
    fromSub = part.nextSub;
  }
  return all;
}
