/**
 * Copies the objects of a cluster into another store, for API servers that then use that one.
 *
 *   claim    the target has none, or what an interrupted migration left
 *   raise    writes of no meaning, until the target's revision is the source's
 *   copy     each object, so that its new revision is above all that clients have seen
 *   expire   what leases have ended in the source meanwhile
 *   compare  counts and hashes, at one revision each; then once more what came meanwhile
 *   forget   the target's history: who asks for an old revision is told to read anew
 *
 * Nobody may write to the source meanwhile, or what he writes could be lost.
 */
import { equalBytes, fromUtf8, keyAfter, prefixRangeEnd, utf8 } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import { inParallel } from '../../base/async/in-parallel';
import {
  isStoreError,
  type KeyValue,
  type KvWatch,
  type Operation,
  type Revision,
  type TxnKv,
  type WatchBatch,
} from '..';
import { CommandError } from '../../base/failure';
import { differences, digestOf, pagesOf } from './registry-digest';

/** What a migration does now, and how far it is. */
export interface MigrationStep {
  readonly name: 'raising the revision' | 'copying' | 'comparing';
  readonly done: number;
  readonly total: number;
}

/** From where to where. */
export interface MigrationOptions {
  readonly source: TxnKv;
  readonly target: TxnKv;
  /** Delete what an interrupted migration has left in the target. */
  readonly isAnew: boolean;
  readonly onStep: (step: MigrationStep) => void;
}

/** A migration that is complete. */
export interface Migrated {
  readonly keys: number;
  readonly sourceRevision: Revision;
  readonly targetRevision: Revision;
}

const PREFIX = utf8('/registry/');
const REGISTRY = { start: PREFIX, end: prefixRangeEnd(PREFIX) };
/** Outside of the registry. It is there while a migration is under way, and counts the revision. */
const MARK = utf8('keelson/migration');
const IN_FLIGHT = 128;
/** History of the mark alone: it is let go now and then, as it takes space. */
const RAISED_AT_ONCE = 50_000;
/** An hour of writes, more or less: there are better ways to begin a store that far up. */
const RAISED_MAX = 20_000_000;
const ATTEMPTS = 5;
/** A copied lease ends later than its original, or the two could not be compared. */
const GRACE_SECONDS = 60;

/** Copies everything, or fails and says what to do. */
export async function migrate(options: MigrationOptions): Promise<Migrated> {
  const { source, target, onStep } = options;
  await claim(options);
  const sourceRevision = await source.currentRevision();
  const startRevision = (sourceRevision + 1) as Revision;
  const watch = source.watch(REGISTRY, { startRevision });
  const batches = watch[Symbol.asyncIterator]();
  try {
    await raise(options, sourceRevision);
    const keys = await copy(options);
    const read = await expire(options, { watch, batches });
    onStep({ name: 'comparing', done: 0, total: keys });
    await compare(options, read);
    await expire(options, { watch, batches });
  } finally {
    watch.close();
  }
  const { count, revision: targetRevision } = await target.count(REGISTRY);
  await target.compact(targetRevision);
  // The last of all: without it the copy is taken for a complete one.
  await remove(target, { key: MARK });
  return { keys: count, sourceRevision, targetRevision };
}

async function claim({ target, isAnew }: MigrationOptions): Promise<void> {
  const [{ count }, { keyValue }] = [await target.count(REGISTRY), await target.get(MARK)];
  if (count > 0 && keyValue === undefined) {
    throw new CommandError(
      `The migration target has ${count} keys under /registry: it must be empty.`,
    );
  }
  if (count > 0 && !isAnew) {
    throw new CommandError(
      `An interrupted migration left ${count} keys in the target. Pass --begin-anew to delete ` +
        'them and start over.',
    );
  }
  await mark(target);
  for await (const page of pagesOf(target, REGISTRY)) {
    const last = page.at(-1);
    if (last !== undefined) await remove(target, { start: PREFIX, end: keyAfter(last.key) });
  }
}

/** A revision rises by one for each write, and in no other way. */
async function raise({ target, onStep }: MigrationOptions, revision: Revision): Promise<void> {
  const first = await target.currentRevision();
  const total = Math.max(0, revision - first);
  if (total > RAISED_MAX) {
    throw new CommandError(
      `Raising the target's revision from ${first} to ${revision} would take too many writes. ` +
        'Create the target by restoring a snapshot of an empty store with --bump-revision.',
    );
  }
  for (let current = first; current < revision;) {
    onStep({ name: 'raising the revision', done: current - first, total });
    const writes = Array.from({ length: Math.min(revision - current, RAISED_AT_ONCE) });
    await inParallel(writes, IN_FLIGHT, () => mark(target));
    current = await target.currentRevision();
    await target.compact(current);
  }
}

async function mark(target: TxnKv): Promise<void> {
  const put = { kind: 'put', key: MARK, value: utf8('under way') } as const;
  // Twice is as good as once.
  await repeated(() => target.txn(only({ ...put, leaseId: NO_ID, withPrevious: false })));
}

async function copy({ source, target, onStep }: MigrationOptions): Promise<number> {
  const { count: total } = await source.count(REGISTRY);
  const leases = new LeaseCopies(source, target);
  let done = 0;
  for await (const page of pagesOf(source, REGISTRY)) {
    onStep({ name: 'copying', done, total });
    await inParallel(page, IN_FLIGHT, async (pair) => {
      const leaseId = await leases.copyOf(pair.leaseId);
      if (leaseId !== undefined) await create(target, pair, leaseId);
    });
    done += page.length;
  }
  return done;
}

async function create(target: TxnKv, { key, value }: KeyValue, leaseId: string): Promise<void> {
  const result = await repeated(() => target.optimisticPut(key, value, 0 as Revision, { leaseId }));
  // An attempt of unknown outcome may have done it.
  if (result.succeeded || equalBytes(result.keyValue?.value ?? new Uint8Array(), value)) return;
  throw new CommandError(
    `Migration failed: another client wrote ${fromUtf8(key)} in the target. Stop its API servers.`,
  );
}

/** What happens in the source; read step by step, as a loop that ends would end the watch. */
interface Changes {
  readonly watch: KvWatch;
  readonly batches: AsyncIterator<WatchBatch>;
}

/** Deletes what leases have ended in the source; returns the revision that was looked at last. */
async function expire(
  { target }: MigrationOptions,
  { watch, batches }: Changes,
): Promise<Revision> {
  const wanted = await watch.requestProgress();
  for (;;) {
    const next = await batches.next();
    if (next.done === true) break;
    const batch = next.value;
    for (const { kind, keyValue, previous } of batch.kind === 'events' ? batch.events : []) {
      const { key } = keyValue;
      if (kind === 'put' || previous?.leaseId === NO_ID) {
        throw new CommandError(
          `Migration failed: ${fromUtf8(key)} was changed in the source at revision ` +
            `${keyValue.modRevision}. Stop its API servers and retry with --begin-anew.`,
        );
      }
      await remove(target, { key });
    }
    if (batch.revision >= wanted) return batch.revision;
  }
  throw new CommandError('Migration failed: the source closed the watch. Retry with --begin-anew.');
}

async function compare({ source, target }: MigrationOptions, read: Revision): Promise<void> {
  const copied = await digestOf(target, REGISTRY, await target.currentRevision());
  const different = differences(await digestOf(source, REGISTRY, read), copied);
  if (different.length === 0) return;
  throw new CommandError(
    `Migration verification failed: source and target differ in ${different.join(', ')}. Retry ` +
      'with --begin-anew.',
  );
}

/** Leases of the source as the target has them, under ids of its own. */
class LeaseCopies {
  readonly #source: TxnKv;
  readonly #target: TxnKv;
  readonly #copies = new Map<string, Promise<string | undefined>>([
    [NO_ID, Promise.resolve(NO_ID)],
  ]);

  constructor(source: TxnKv, target: TxnKv) {
    this.#source = source;
    this.#target = target;
  }

  /** Undefined if it has ended: what hangs on it is gone. */
  copyOf(leaseId: string): Promise<string | undefined> {
    const copy = this.#copies.get(leaseId) ?? this.#grant(leaseId);
    this.#copies.set(leaseId, copy);
    return copy;
  }

  async #grant(leaseId: string): Promise<string | undefined> {
    const { remainingSeconds } = await repeated(() => this.#source.leaseTimeToLive(leaseId));
    if (remainingSeconds < 0) return undefined;
    const ttlSeconds = remainingSeconds + GRACE_SECONDS;
    return (await repeated(() => this.#target.grantLease(ttlSeconds))).leaseId;
  }
}

async function remove(
  target: TxnKv,
  range: Extract<Operation, { kind: 'deleteRange' }>['range'],
): Promise<void> {
  const operation = { kind: 'deleteRange', range, withPrevious: false } as const;
  await repeated(() => target.txn(only(operation)));
}

function only(operation: Operation): Parameters<TxnKv['txn']>[0] {
  return { compare: [], success: [operation], failure: [] };
}

/** For what may be done twice: a member that dies costs an attempt. */
async function repeated<T>(attempt: () => Promise<T>): Promise<T> {
  for (let attempts = 1; ; attempts++) {
    try {
      return await attempt();
    } catch (error) {
      if (!isStoreError(error) || !error.retriable || attempts === ATTEMPTS) throw error;
    }
  }
}
