/**
 * Copies the objects of a cluster into another store, for API servers that then use that one.
 *
 *   claim    check that the target is empty, or clear an interrupted migration
 *   raise    write a marker until the target's revision reaches the source's
 *   copy     each object, so that its new revision is above all that clients have seen
 *   expire   delete keys whose leases expired in the source meanwhile
 *   compare  counts and hashes, at one revision each; then expire once more
 *   forget   compact the target, so that clients at an old revision must relist
 *
 * The source must not be written to meanwhile, or those writes could be lost.
 */
import { equalBytes, keyAfter, prefixRangeEnd, utf8 } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import { showBytes } from '../../base/encoding/key-text';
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

/** The current step of a migration, and its progress. */
export interface MigrationStep {
  readonly name: 'raising the revision' | 'copying' | 'comparing';
  readonly done: number;
  readonly total: number;
}

/** The source and target of a migration. */
export interface MigrationOptions {
  readonly source: TxnKv;
  readonly target: TxnKv;
  /** Delete what an interrupted migration has left in the target. */
  readonly discardsPartial: boolean;
  readonly onStep: (step: MigrationStep) => void;
}

/** The result of a completed migration. */
export interface Migrated {
  readonly keys: number;
  readonly sourceRevision: Revision;
  readonly targetRevision: Revision;
}

const PREFIX = utf8('/registry/');
/** The keys of Kubernetes' objects. */
export const REGISTRY = { start: PREFIX, end: prefixRangeEnd(PREFIX) };
/** A key outside the registry that marks a running migration. Writing it raises the revision. */
const MARK = utf8('keelson/migration');
const IN_FLIGHT = 128;
/** The marker's history is compacted after this many writes, to free its space. */
const RAISED_AT_ONCE = 50_000;
/** About an hour of writes. Beyond that, restoring with `--bump-revision` is the better way. */
const RAISED_MAX = 20_000_000;
const ATTEMPTS = 5;
/** A copied lease must outlive its original, or the stores could not be compared. */
const GRACE_SECONDS = 60;

/** Copies and verifies all objects. On failure the error names the remedy. */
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
  // The marker goes last, because its absence means that the copy is complete.
  await remove(target, { key: MARK });
  return { keys: count, sourceRevision, targetRevision };
}

async function claim({ target, discardsPartial }: MigrationOptions): Promise<void> {
  const { count } = await target.count(REGISTRY);
  const { keyValue } = await target.get(MARK);
  if (count > 0 && keyValue === undefined) {
    throw new CommandError(
      `The migration target has ${count} keys under /registry: it must be empty.`,
    );
  }
  if (count > 0 && !discardsPartial) {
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

/** Raises the target's revision, which is only possible by one write per revision. */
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
  const value = utf8('under way');
  const put = { kind: 'put', key: MARK, value, leaseId: NO_ID, withPrevious: false } as const;
  // The write is safe to repeat.
  await repeated(() => target.txn(only(put)));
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
  // An earlier attempt with an unknown outcome may have written it.
  if (result.succeeded || equalBytes(result.keyValue?.value ?? new Uint8Array(), value)) return;
  throw new CommandError(
    `Migration failed: another client wrote ${showBytes(key)} in the target. Stop its API servers.`,
  );
}

/** The watch on the source. It is iterated manually, because leaving a loop would close it. */
interface Changes {
  readonly watch: KvWatch;
  readonly batches: AsyncIterator<WatchBatch>;
}

/** Deletes the keys whose leases ended in the source. Returns the last revision examined. */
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
          `Migration failed: ${showBytes(key)} was changed in the source at revision ` +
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

/** Maps the source's leases to copies in the target, which have different IDs. */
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

  /** The ID of the copy; undefined if the lease has ended, and its keys with it. */
  copyOf(leaseId: string): Promise<string | undefined> {
    return this.#copies.getOrInsertComputed(leaseId, () => this.#grant(leaseId));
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

/** Retries an idempotent operation, so that a member failure costs only one attempt. */
async function repeated<T>(attempt: () => Promise<T>): Promise<T> {
  for (let attempts = 1; ; attempts++) {
    try {
      return await attempt();
    } catch (error) {
      if (!isStoreError(error) || !error.retriable || attempts === ATTEMPTS) throw error;
    }
  }
}
