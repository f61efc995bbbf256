/** The `Lock` and `Election` services, in which the server queues on behalf of its clients. */
import type { Revision } from '../../kv';
import {
  dequeue,
  firstEntry,
  observeFirst,
  setValue,
  type QueueEntry,
  type QueueStore,
} from '../../lock';
import type { Access } from '../access';
import { GrpcError, onServerStream, onUnary, type Call, type Implementation } from '../grpc';
import { requireKey } from './kv-requests';
import { Election, Lock, type Given, type LeaderKey, type Of } from '../proto';
import { refusal } from '../refusals';
import { headerOf, type ServedMember } from '../served-member';
import { takeTurn, type TurnParts } from './lock';

type LeaderAnswer = Given<Of<typeof Election.leader.response>>;

/** Implements `Lock` and `Unlock`. */
export function lockCalls(member: ServedMember, access: Access): readonly Implementation[] {
  return [
    onUnary(Lock.lock, async ({ name, leaseId }, call) => {
      const parts = partsOf(member, access, call, name);
      const { key } = await takeTurn(parts, { name, leaseId, signal: call.signal });
      return { header: headerOf(member), key };
    }),
    onUnary(Lock.unlock, async ({ key }, call) => {
      // etcd's lock service passes this error on without its code.
      if (key.length === 0) throw new GrpcError('unknown', refusal('keyNotProvided').message);
      const deletion = { kind: 'deleteRange', range: { key }, withPrevious: false } as const;
      const txn = { compare: [], success: [deletion], failure: [] };
      if (call.trace !== undefined) call.trace.range = { key };
      const { revision } = await access.storeOf(call).txn(txn, { trace: call.trace });
      return { header: headerOf(member, revision) };
    }),
  ];
}

/** Implements elections: the leader is the lock holder, and proclaims by writing its value. */
export function electionCalls(member: ServedMember, access: Access): readonly Implementation[] {
  return [
    onUnary(Election.campaign, async ({ name, leaseId, value }, call) => {
      const wanted = { name, leaseId, value, signal: call.signal };
      const place = await takeTurn(partsOf(member, access, call, name), wanted);
      const { key, createRevision: revision } = place;
      return { header: headerOf(member), leader: { name, key, revision, leaseId: place.leaseId } };
    }),
    onUnary(Election.proclaim, async ({ leader, value }, call) => {
      const revision = await setValue(access.storeOf(call), placeOf(leader), value);
      if (revision === undefined) throw new GrpcError('unknown', 'election: not leader');
      return { header: headerOf(member, revision) };
    }),
    onUnary(Election.leader, async ({ name }, call) => {
      const { revision, first } = await firstEntry(access.storeOf(call), name);
      if (first === undefined) throw new GrpcError('unknown', 'election: no leader');
      return { header: headerOf(member, revision), kv: first };
    }),
    onServerStream(Election.observe, ({ name }, call) =>
      observe(member, access.storeOf(call), name, call.signal),
    ),
    onUnary(Election.resign, async ({ leader }, call) => {
      const revision = await dequeue(access.storeOf(call), placeOf(leader));
      return { header: headerOf(member, revision) };
    }),
  ];
}

function partsOf(
  { clock, logger }: ServedMember,
  access: Access,
  call: Call<never>,
  key: Uint8Array,
): TurnParts {
  if (call.trace !== undefined) [call.trace.range, call.trace.isOpenEnded] = [{ key }, true];
  return { store: access.storeOf(call), clock, logger };
}

/** Yields each leader and each value that it proclaims, in order. */
async function* observe(
  member: ServedMember,
  store: QueueStore,
  name: Uint8Array,
  signal: AbortSignal,
): AsyncGenerator<LeaderAnswer> {
  for await (const { revision, first } of observeFirst(store, name, signal)) {
    if (first !== undefined) yield { header: headerOf(member, revision), kv: first };
  }
}

function placeOf(leader: Of<typeof LeaderKey> | undefined): QueueEntry {
  if (leader === undefined) throw new GrpcError('unknown', '"leader" field must be provided');
  const { key, revision: createRevision, leaseId } = leader;
  requireKey(key);
  return { key, createRevision: Math.max(0, createRevision) as Revision, leaseId };
}
