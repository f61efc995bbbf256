/** Writes a plan. Each put is conditional, so it loses every race and may be repeated. */
import { bytesId, equalBytes } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import { CommandError } from '../../base/failure';
import { delay, type Clock } from '../../base/ports/clock';
import { isStoreError, type StoreError, type Txn, type TxnKv } from '../../store';
import type { StoreTuning } from '../../store/tuning';
import { batchesOf } from './batches';
import { isForbidden } from './forbidden';
import type { Write } from './judge';
import { mayBeObject, STAGES, type Scope } from './kubernetes';
import type { LaterDeletes } from './later-deletes';
import { isOwnLease, type GrantOf } from './leases';
import type { Plan } from './plan';

/** Why a planned write was not made. */
type Refusal = 'changed' | 'leaseGone' | 'tooLarge' | 'forbidden' | 'addressTaken';

/** What became of a planned write. The last two are written, but lost a race without a compare. */
export type Result = Refusal | 'restored' | 'overtaken' | 'leaseReplaced';

export interface ApplyOptions {
  readonly kv: TxnKv;
  readonly scope: Scope;
  readonly clock: Clock;
  readonly tuning?: StoreTuning | undefined;
  readonly deletes: LaterDeletes;
  readonly grantOf: GrantOf;
  readonly withoutLease?: boolean | undefined;
  /** How long a write is retried while the store is full or unavailable. */
  readonly timeoutMs: number;
  /** Runs before the first write, and throws if the plan no longer applies. */
  readonly check: () => Promise<unknown>;
  readonly onWait: (error: StoreError) => void;
  readonly report: (result: Result, key: Uint8Array) => void;
}

const RETRY_MS = 500;
/**
 * Kubernetes' garbage collector has a watch per resource, and remembers deleted owners. If it saw a
 * Pod before its ReplicaSet, it would look that up, take its Deployment for gone, and delete it.
 */
const STAGE_PAUSE_MS = 1_000;

/** Applies the plan stage by stage. Resolves with whether `deletes` has all up to the end. */
export async function applyPlan(plan: Plan, options: ApplyOptions): Promise<boolean> {
  await retried(options.check, options);
  if (!(await retried(() => options.deletes.catchUp(), options))) {
    throw new CommandError(
      'Deletes by other clients could not be followed, so the plan may hold older values. ' +
        'Nothing was changed. Repeat the command.',
    );
  }
  // The user may have taken minutes to confirm the plan.
  const taken = await retried(() => plan.services.check(options.kv), options);
  for (const key of taken) options.report('addressTaken', key);
  const left = [...plan.stages];
  async function* untilPause(): AsyncGenerator<Write> {
    // An owner without owners is safe, and a pause would let its controller replace the dependents.
    for (const stage of left.splice(0, left[1] === STAGES.plain + 1 ? 2 : 1)) {
      yield* plan.writes(stage);
    }
  }
  while (left.length > 0) {
    for await (const batch of batchesOf(untilPause(), options.tuning)) {
      await writeBatch(batch, options);
    }
    if (left.length > 0) await delay(options.clock, STAGE_PAUSE_MS);
  }
  return retried(() => options.deletes.catchUp(), options);
}

/**
 * Each Kubernetes object gets its own revision. A watch resumes after the revision of the last
 * object that it has seen, and would skip any others of that revision. They are still sent together
 * and in order, so that no controller comes between an owner and its dependents.
 */
async function writeBatch(batch: readonly Write[], options: ApplyOptions): Promise<void> {
  if (!batch.some((each) => mayBeObject(options.scope, each))) return write(batch, options);
  let isAnnounced = false;
  const onWait = (error: StoreError): void => {
    if (!isAnnounced) options.onWait(error);
    isAnnounced = true;
  };
  const writes = batch.map((each) => write([each], { ...options, onWait }));
  // Every write must have been reported before a failure ends the command.
  await Promise.allSettled(writes);
  await Promise.all(writes);
}

/** Halves a rejected batch, which finds both the key at fault and a member's lower limits. */
async function write(batch: readonly Write[], options: ApplyOptions): Promise<void> {
  const result = await retried(() => attempt(batch, options), options);
  if (typeof result === 'number') {
    const results = await retried(() => verify(batch, result, options), options);
    for (const [each, { key }] of results) options.report(each, key);
  } else if (batch.length > 1) {
    await write(batch.slice(0, batch.length >> 1), options);
    await write(batch.slice(batch.length >> 1), options);
  } else if (result === 'leaseGone' && options.withoutLease === true) {
    const unleased = batch.map((each) => ({ ...each, leaseId: NO_ID }));
    await write(unleased, options);
  } else for (const { key } of batch) options.report(result, key);
}

/** Resolves with the revision of the write, if it was made. */
async function attempt(batch: readonly Write[], options: ApplyOptions): Promise<Refusal | number> {
  const { kv, deletes } = options;
  const [grants] = await Promise.all([grantsOf(batch, options), deletes.catchUp()]);
  // Such a key has had a later value, although it is absent again.
  if (batch.some(({ key }) => deletes.ids.has(bytesId(key)))) return 'changed';
  const hasLease = ({ leaseId, aliveAt }: Write): boolean =>
    leaseId === NO_ID || isOwnLease(grants.get(leaseId), aliveAt);
  if (!batch.every(hasLease)) return 'leaseGone';
  try {
    if (batch.length > 1) {
      const { succeeded, revision } = await kv.txn(txnOf(batch));
      return succeeded ? revision : 'changed';
    }
    const [{ key, value, modRevision, leaseId }] = batch as [Write];
    const put = await kv.optimisticPut(key, value, modRevision, { leaseId });
    if (put.succeeded) return put.revision;
    // An attempt whose outcome is unknown may have written it.
    const isThere = put.keyValue !== undefined && equalBytes(put.keyValue.value, value);
    return isThere ? put.keyValue.modRevision : 'changed';
  } catch (error) {
    if (isForbidden(error)) return 'forbidden';
    const code = isStoreError(error) && error.code;
    if (code === 'STORE_LEASE_NOT_FOUND') return 'leaseGone';
    if (code === 'STORE_TOO_LARGE' || code === 'STORE_TOO_MANY_OPERATIONS') return 'tooLarge';
    throw error;
  }
}

/** Finds what other clients did between the checks of {@link attempt} and its write. */
async function verify(
  batch: readonly Write[],
  revision: number,
  options: ApplyOptions,
): Promise<[Result, Write][]> {
  const { deletes } = options;
  const [grants] = await Promise.all([grantsOf(batch, options), deletes.catchUp()]);
  return batch.map((each) => {
    if ((deletes.ids.get(bytesId(each.key)) ?? Infinity) < revision) return ['overtaken', each];
    const isReplaced = (grants.get(each.leaseId) ?? 0) > each.aliveAt;
    return [isReplaced ? 'leaseReplaced' : 'restored', each];
  });
}

async function grantsOf(
  batch: readonly Write[],
  { grantOf }: ApplyOptions,
): Promise<ReadonlyMap<string, number | undefined>> {
  const ids = [...new Set(batch.map(({ leaseId }) => leaseId))].filter((id) => id !== NO_ID);
  return new Map(await Promise.all(ids.map(async (id) => [id, await grantOf(id)] as const)));
}

async function retried<T>(call: () => Promise<T>, options: ApplyOptions): Promise<T> {
  const { clock, timeoutMs } = options;
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  for (let isFirst = true; ; isFirst = false) {
    try {
      return await call();
    } catch (error) {
      // A full store drops its history, so the plan may hold the last copy of the keys.
      const mayPass = isStoreError(error) && (error.retriable || error.code === 'STORE_NO_SPACE');
      if (!mayPass || clock.monotonicMs() >= deadlineMs) throw error;
      if (isFirst) options.onWait(error);
      await delay(clock, RETRY_MS);
    }
  }
}

function txnOf(batch: readonly Write[]): Txn {
  const isAt = { operator: 'equal', target: 'modRevision' } as const;
  const put = { kind: 'put', withPrevious: false } as const;
  return {
    compare: batch.map(({ key, modRevision }) => ({
      ...isAt,
      range: { key },
      number: modRevision,
    })),
    success: batch.map(({ key, value, leaseId }) => ({ ...put, key, value, leaseId })),
    failure: [],
  };
}
