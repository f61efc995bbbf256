/**
 * Applies a command whose keys do not fit into one batch (S9). It is prepared by streaming, and its
 * deletes become a sweep. The state that results equals what `evaluate.ts` makes of the command, so
 * each member may choose either way.
 */
import { unreachable } from '../../../base/assert';
import { bytesId, keyAfter } from '../../../base/encoding/bytes';
import { rightsOf } from '../../auth';
import { leasesOfRights, type Command, type CommandResult } from '../../command';
import type { Revision, Txn, TxnResult } from '../../kv';
import { STORE_LIMITS } from '../../limits';
import { runPut, WriteTxn, type StagedState } from '../../mvcc';
import { fetchCurrent } from '../read/current-column';
import { streamTxn, type StreamedTxn, type TxnChange } from '../read/stream-txn';
import { attachedKeyChunks, selectKeys } from './attached-keys';
import { evaluateLeaseEnd, failed, refusalOf, type Evaluate } from './evaluate';
import type { FetchSource } from './fetch-read-set';
import { leasedKeys, type LeasedKeys } from './leased-keys';

/** Reads what a command needs and stages its changes. The evaluation commits them. */
export async function prepareLargeCommand(
  command: Command,
  source: FetchSource,
  state: StagedState,
): Promise<Evaluate> {
  const { writeId } = command;
  if (writeId !== undefined && state.sessions.lookUp(writeId) !== 'new') {
    return () => unreachable('a repeated write is not evaluated (S54)');
  }
  const forbidden = await forbiddenKeys(command, source);
  const refusal = refusalOf(state, command, (leaseId) => forbidden.get(leaseId) ?? []);
  return refusal === undefined ? prepareBody(command, source, state) : () => failed(state, refusal);
}

async function prepareBody(
  command: Command,
  source: FetchSource,
  state: StagedState,
): Promise<Evaluate> {
  if (command.kind === 'leaseRevoke' || command.kind === 'leaseExpire') {
    return prepareLeaseEnd(command, source);
  }
  if (command.kind !== 'txn' && command.kind !== 'put' && command.kind !== 'deleteRange') {
    return unreachable('no other command reads keys');
  }
  const txn: Txn =
    command.kind === 'txn' ? command.txn : { compare: [], success: [command], failure: [] };
  const { ranges, applied } = source;
  const { revision, compactRevision } = applied;
  const answerBytesMax = STORE_LIMITS.heldBytesPerTxnMax;
  const streamed = await streamTxn(txn, {
    ranges,
    revision,
    compactRevision,
    lease: (leaseId) => state.lease(leaseId),
    answerBytesMax,
  });
  if ('failure' in streamed) return () => failed(state, streamed.failure);
  const write = await stage(state, streamed.changes, source);
  return (_state, _command, _entry, changes) => {
    const committed = write.commit();
    if (committed !== undefined) changes.push(committed);
    if (command.kind !== 'txn') return singleResult(streamed, state.revision);
    // The proposer alone then builds the result, from history.
    if (streamed.result === undefined)
      return { kind: 'repeat', outcome: { kind: 'reevaluate', revision } };
    return { kind: 'txn', result: streamed.result };
  };
}

/** An overwritten value is read, copied and hashed, so each put gets a turn of the event loop. */
async function stage(
  state: StagedState,
  changes: readonly TxnChange[],
  { engine, sweeps }: FetchSource,
): Promise<WriteTxn> {
  const write = new WriteTxn(state);
  for (const change of changes) {
    if (change.kind === 'delete') {
      write.sweepRange(change.range, change.count);
      continue;
    }
    state.readSet.keys.set(bytesId(change.key), await fetchCurrent(engine, sweeps, change.key));
    runPut(state, write, change);
    state.stateHash();
  }
  return write;
}

function singleResult(
  { result }: Extract<StreamedTxn, { readonly result: TxnResult | undefined }>,
  revision: Revision,
): CommandResult {
  const [first] = result?.results ?? [];
  const isSingle = first?.kind === 'put' || first?.kind === 'deleteRange';
  return isSingle
    ? { ...first, revision }
    : { kind: 'repeat', outcome: { kind: 'done', revision } };
}

async function prepareLeaseEnd(
  command: Extract<Command, { readonly kind: 'leaseRevoke' | 'leaseExpire' }>,
  source: FetchSource,
): Promise<Evaluate> {
  const leaseIds = command.kind === 'leaseRevoke' ? [command.leaseId] : command.leaseIds;
  const keys = new Map<string, LeasedKeys>();
  let runsLeft = source.limits.keysMax;
  for (const leaseId of new Set(leaseIds)) {
    const found = await leasedKeys(leaseId, source, runsLeft);
    runsLeft -= found.runs?.length ?? 0;
    keys.set(leaseId, found);
  }
  return (state, _command, entry) =>
    evaluateLeaseEnd(state, command, entry.term, (leaseId) => {
      const { count, runs } = keys.get(leaseId) ?? { count: 0, runs: [] };
      // An expiry may name a lease twice.
      keys.delete(leaseId);
      const write = new WriteTxn(state);
      if (runs === undefined) write.sweepLease(leaseId, count);
      for (const run of runs ?? []) {
        write.sweepRange({ start: run.start, end: keyAfter(run.last) }, run.count);
      }
      write.commit();
      return count;
    });
}

/** For each lease that the command's permissions depend on, a key that the caller may not write. */
async function forbiddenKeys(
  command: Command,
  { engine, sweeps, auth }: FetchSource,
): Promise<ReadonlyMap<string, readonly Uint8Array[]>> {
  const forbidden = new Map<string, readonly Uint8Array[]>();
  if (!auth.isEnabled || command.caller === undefined) return forbidden;
  const rights = rightsOf(auth, command.caller);
  if (typeof rights === 'string' || rights.isRoot) return forbidden;
  const leaseIds = new Set(command.kind === 'leaseRevoke' ? [command.leaseId] : []);
  leasesOfRights(auth, command, (leaseId) => leaseIds.add(leaseId));
  for (const leaseId of leaseIds) {
    const keys = await selectKeys(
      (from) => attachedKeyChunks(engine, sweeps, leaseId, undefined, from),
      { except: rights.writable, bytesMax: 0 },
    );
    forbidden.set(leaseId, keys);
  }
  return forbidden;
}
