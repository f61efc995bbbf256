/**
 * Applies a command whose keys do not fit into one batch (S9). It is prepared by streaming, and its
 * deletes become a sweep. The state that results equals what `evaluate.ts` makes of the command, so
 * each member may choose either way.
 */
import { unreachable } from '../../../base/assert';
import { keyAfter } from '../../../base/encoding/bytes';
import { rightsOf } from '../../auth';
import { leasesOfRights, type Command, type CommandResult } from '../../command';
import type { Revision, Txn, TxnResult } from '../../kv';
import { STORE_LIMITS } from '../../limits';
import { runPut, WriteTxn, type StagedState } from '../../mvcc';
import type { RevisionEvents } from '../../watch';
import { streamTxn, type StreamedTxn, type TxnChange } from '../read/stream-txn';
import { attachedKeyChunks } from './attached-keys';
import { evaluateLeaseEnd, failed, refusalOf, type Evaluate } from './evaluate';
import type { FetchSource } from './fetch-read-set';
import { leasedKeys, type LeasedKeys } from './leased-keys';

/** Reads what a command needs, and returns its evaluation. `lease` looks up a lease. */
export async function prepareLargeCommand(
  command: Command,
  source: FetchSource,
  lease: (leaseId: string) => unknown,
): Promise<Evaluate> {
  const forbidden = await forbiddenKeys(command, source);
  const evaluate = await prepareBody(command, source, lease);
  return (state, _command, entry, changes) => {
    const refusal = refusalOf(state, command, (leaseId) => forbidden.get(leaseId) ?? []);
    return refusal === undefined
      ? evaluate(state, command, entry, changes)
      : failed(state, refusal);
  };
}

async function prepareBody(
  command: Command,
  source: FetchSource,
  lease: (leaseId: string) => unknown,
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
    lease,
    answerBytesMax,
  });
  return (state, _command, _entry, changes) => {
    if ('failure' in streamed) return failed(state, streamed.failure);
    const committed = stage(state, streamed.changes);
    if (committed !== undefined) changes.push(committed);
    if (command.kind !== 'txn') return singleResult(streamed, state.revision);
    // The proposer alone then builds the result, from history.
    if (streamed.result === undefined)
      return { kind: 'repeat', outcome: { kind: 'reevaluate', revision } };
    return { kind: 'txn', result: streamed.result };
  };
}

function stage(state: StagedState, changes: readonly TxnChange[]): RevisionEvents | undefined {
  const write = new WriteTxn(state);
  for (const change of changes) {
    if (change.kind === 'delete') write.sweepRange(change.range, change.count);
    else runPut(state, write, change);
  }
  return write.commit();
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
    for await (const keys of attachedKeyChunks(engine, sweeps, leaseId)) {
      const key = keys.find((each) => !rights.mayWrite({ key: each }));
      if (key === undefined) continue;
      forbidden.set(leaseId, [key]);
      break;
    }
  }
  return forbidden;
}
