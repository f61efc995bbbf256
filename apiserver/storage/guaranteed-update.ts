/**
 * The read-modify-write loop of updates and deletions (K79). Each write is a compare-and-set on the
 * key's modRevision. A lost race returns the current object, from which the change is recomputed,
 * unless it violates the caller's uid or resourceVersion precondition (409).
 *
 * The loop may start from the watch cache's guess, which may be stale. If a precondition or the
 * update function fails on the guess, it is retried when a fresh read finds another revision. A
 * write is skipped as a no-op only after a fresh read confirms that (K44).
 */
import { hasCode } from '../../base/error';
import { NO_ID } from '../../base/encoding/hex-id';
import type { OptimisticResult, QuotaExemption } from '../../store/index';
import type { KubernetesObject } from '../machinery/object';
import {
  notFound,
  objectModified,
  resourceVersionConflict,
  timeout,
  uidConflict,
} from '../machinery/status';
import { toApiError, TooLargeToStore, translated } from './errors';
import { decodePair, type KvResource } from './kv-resource';
import { encodeForStore, writtenObject, type EncodedObject } from './object-codec';
import { nameOfPath } from './object-key';
import { quotaExemptionOf } from './quota-exemption';
import { NO_REVISION } from './resource-version';
import type {
  CommitResult,
  Preconditions,
  StoredObject,
  UpdateFunction,
  WriteOptions,
} from './storage';

/** The loop's view of the stored object, and whether that was just read from the store. */
interface Known {
  readonly current: EncodedObject | undefined;
  readonly isFresh: boolean;
}

async function read(resource: KvResource, path: string): Promise<Known> {
  const { keyValue } = await translated(resource.kv.get(resource.keys.keyOf(path)));
  const current = keyValue === undefined ? undefined : decodePair(resource, keyValue).encoded;
  return { current, isFresh: true };
}

/**
 * Starts from a copy of the cache's object. The history keeps the original for minutes, so its
 * parsed form would last until a full garbage collection: young ones ignore weak references.
 */
function guessed(guess: EncodedObject): Known {
  return { current: guess.withRevision(guess.revision), isFresh: false };
}

/** The state after a lost race. The value that the failed write returned counts as a fresh read. */
function found(resource: KvResource, result: CommitResult & { succeeded: false }): Known {
  const { keyValue } = result;
  const current = keyValue === undefined ? undefined : decodePair(resource, keyValue).encoded;
  return { current, isFresh: true };
}

function checkAlive(signal: AbortSignal | undefined): void {
  if (signal?.aborted === true) throw timeout();
}

function checkPreconditions(
  resource: KvResource,
  current: EncodedObject,
  { uid, resourceVersion }: Preconditions,
  verb: 'update' | 'delete',
): void {
  const { resource: name, kind } = resource;
  const subject = verb === 'delete' ? { group: name.group, resource: kind } : name;
  const objectName = nameOfPath(current.path);
  const storedUid = uid === undefined ? undefined : (current.object.metadata.uid ?? '');
  if (uid !== undefined && storedUid !== undefined && uid !== storedUid) {
    throw uidConflict(subject, objectName, { precondition: uid, stored: storedUid });
  }
  const stored = current.resourceVersion;
  if (resourceVersion === undefined || resourceVersion === stored) return;
  if (verb === 'update') throw objectModified(name, objectName);
  throw resourceVersionConflict(subject, objectName, { precondition: resourceVersion, stored });
}

/**
 * The state to retry with after a failed attempt. Rethrows unless the attempt used a stale guess,
 * so that a webhook is not asked again about a write that it denied.
 */
async function afterFailure(
  resource: KvResource,
  path: string,
  known: Known,
  error: unknown,
): Promise<Known> {
  if (known.isFresh) throw error;
  const fresh = await read(resource, path);
  if (fresh.current?.revision === known.current?.revision) throw error;
  return fresh;
}

/** Writes a value; a lease that expired meanwhile is replaced once. */
export function putValue(
  resource: KvResource,
  write: {
    readonly path: string;
    readonly value: Uint8Array;
    readonly expected: number;
    readonly previous: StoredObject | undefined;
    readonly next: KubernetesObject;
    readonly quotaExemption?: QuotaExemption | undefined;
  },
  ttlSeconds: number | undefined,
  { commit, signal }: WriteOptions,
): Promise<CommitResult> {
  const key = resource.keys.keyOf(write.path);
  const expected = write.expected as typeof NO_REVISION;
  const value = resource.transformer.toStore(key, write.value);
  const { kv, leases } = resource;
  const { path, previous, next, quotaExemption } = write;
  const fail = (error: unknown): never => {
    if (hasCode(error, 'STORE_TOO_LARGE')) throw new TooLargeToStore(key.length + value.length);
    throw toApiError(error);
  };
  if (ttlSeconds === undefined || ttlSeconds <= 0) {
    const written =
      commit?.({
        path,
        key,
        revision: expected,
        value,
        previous: previous?.object,
        next,
        signal,
      }) ?? kv.optimisticPut(key, value, expected, { leaseId: NO_ID, quotaExemption });
    return written.catch(fail);
  }
  const put = async (): Promise<OptimisticResult> => {
    const leaseId = await leases.leaseFor(ttlSeconds);
    return kv.optimisticPut(key, value, expected, { leaseId, quotaExemption });
  };
  const putAgain = (error: unknown): Promise<OptimisticResult> => {
    if (!hasCode(error, 'STORE_LEASE_NOT_FOUND')) throw error;
    leases.forget(ttlSeconds);
    return put();
  };
  return put().catch(putAgain).catch(fail);
}

function exemptionOf(
  { resource }: KvResource,
  current: EncodedObject,
  next: KubernetesObject,
  value: Uint8Array,
  { isDeletionStep = false }: WriteOptions,
): QuotaExemption | undefined {
  const { object: previous, jsonLength: previousBytes } = current;
  const nextBytes = value.length;
  return quotaExemptionOf({ resource, previous, next, previousBytes, nextBytes, isDeletionStep });
}

/** The arguments of {@link guaranteedUpdate}. */
export interface UpdateRequest {
  readonly path: string;
  readonly preconditions: Preconditions;
  readonly update: UpdateFunction;
  readonly options: WriteOptions;
  /** The object as the cache has it. */
  readonly guess: EncodedObject | undefined;
}

/** See `Storage.guaranteedUpdate`. */
export async function guaranteedUpdate(
  resource: KvResource,
  request: UpdateRequest,
): Promise<StoredObject> {
  const { path, preconditions, update, options, guess } = request;
  const observed = (previous: EncodedObject | undefined, current: EncodedObject): StoredObject => {
    if (options.dryRun === true) return current;
    options.observe?.({ resource, path, revision: current.revision, previous, current });
    return current;
  };
  let known = guess === undefined ? await read(resource, path) : guessed(guess);
  for (;;) {
    checkAlive(options.signal);
    const { current } = known;
    let result: Awaited<ReturnType<UpdateFunction>>;
    try {
      if (current !== undefined) checkPreconditions(resource, current, preconditions, 'update');
      result = await update(current);
    } catch (error) {
      known = await afterFailure(resource, path, known, error);
      continue;
    }
    const value = encodeForStore(result.object, resource.format);
    const ttlSeconds = result.ttlSeconds ?? options.ttlSeconds;
    if (result.isForced !== true && current?.isStoredAs(value) === true) {
      if (known.isFresh) return observed(current, current);
      const fresh = await read(resource, path);
      // The cache may have read it before the keys of encryption changed.
      const isSame = fresh.current?.revision === current.revision;
      if (isSame && fresh.current.isStoredAs(value)) return observed(fresh.current, fresh.current);
      known = fresh;
      continue;
    }
    const expected = current?.revision ?? NO_REVISION;
    if (options.dryRun === true) {
      if (known.isFresh) return writtenObject(path, value, expected, resource.format);
      known = await read(resource, path);
      if (known.current?.revision === current?.revision) {
        return writtenObject(path, value, expected, resource.format);
      }
      continue;
    }
    if (options.gate !== undefined) {
      const pending = writtenObject(path, value, expected, resource.format);
      await options.gate({ resource, path, previous: current, current: pending });
    }
    const quotaExemption = current && exemptionOf(resource, current, result.object, value, options);
    const write = { path, value, expected, previous: current, next: result.object, quotaExemption };
    const written = await putValue(resource, write, ttlSeconds, options);
    if (written.succeeded) {
      return observed(current, writtenObject(path, value, written.revision, resource.format));
    }
    known = found(resource, written);
  }
}

/** The arguments of {@link deleteObject}. */
export interface DeleteRequest {
  readonly path: string;
  readonly preconditions: Preconditions;
  readonly validate: (current: StoredObject) => Promise<void>;
  readonly options: WriteOptions;
  readonly guess: EncodedObject | undefined;
}

/** See `Storage.delete`. */
export async function deleteObject(
  resource: KvResource,
  request: DeleteRequest,
): Promise<StoredObject> {
  const { path, preconditions, validate, options, guess } = request;
  const key = resource.keys.keyOf(path);
  let known = guess === undefined ? await read(resource, path) : guessed(guess);
  for (;;) {
    checkAlive(options.signal);
    const { current } = known;
    if (current === undefined) throw notFound(resource.resource, nameOfPath(path));
    try {
      checkPreconditions(resource, current, preconditions, 'delete');
      await validate(current);
    } catch (error) {
      known = await afterFailure(resource, path, known, error);
      continue;
    }
    if (options.dryRun === true) {
      if (known.isFresh) return current;
      known = await read(resource, path);
      if (known.current?.revision === current.revision) return current;
      continue;
    }
    if (options.gate !== undefined) {
      await options.gate({ resource, path, previous: current, current: undefined });
    }
    const committed = options.commit?.({
      path,
      key,
      revision: current.revision,
      value: undefined,
      previous: current.object,
      next: undefined,
      signal: options.signal,
    });
    const deleted = await translated(
      committed ?? resource.kv.optimisticDelete(key, current.revision),
    );
    if (deleted.succeeded) {
      const { revision } = deleted;
      options.observe?.({ resource, path, revision, previous: current, current: undefined });
      return current.withRevision(revision);
    }
    known = found(resource, deleted);
  }
}
