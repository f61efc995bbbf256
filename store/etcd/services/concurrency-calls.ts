/** The services `Lock` and `Election`: turns that the server takes for its clients. */
import { keyAfter } from '../../../base/encoding/bytes';
import type { KeyValue, Revision } from '../../kv';
import type { Access } from '../access';
import { GrpcError, onServerStream, onUnary, type Call, type Implementation } from '../grpc';
import { requireKey } from './kv-requests';
import { Election, Lock, type Given, type LeaderKey, type Of } from '../proto';
import { headerOf, type ServedMember } from '../served-member';
import {
  changeValue,
  firstInLine,
  giveUp,
  lineOf,
  takeTurn,
  type Place,
  type TurnParts,
} from './lock';

type LeaderAnswer = Given<Of<typeof Election.leader.response>>;

/** Locks. */
export function lockCalls(member: ServedMember, access: Access): readonly Implementation[] {
  return [
    onUnary(Lock.lock, async ({ name, leaseId }, call) => {
      const parts = partsOf(member, access, call);
      const { key } = await takeTurn(parts, { name, leaseId, signal: call.signal });
      return { header: headerOf(member), key };
    }),
    onUnary(Lock.unlock, async ({ key }, call) => {
      requireKey(key);
      const deletion = { kind: 'deleteRange', range: { key }, withPrevious: false } as const;
      const txn = { compare: [], success: [deletion], failure: [] };
      const { revision } = await access.storeOf(call).txn(txn);
      return { header: headerOf(member, revision) };
    }),
  ];
}

/** Elections: a leader is whoever has its turn, and its value is what it proclaims. */
export function electionCalls(member: ServedMember, access: Access): readonly Implementation[] {
  return [
    onUnary(Election.campaign, async ({ name, leaseId, value }, call) => {
      const wanted = { name, leaseId, value, signal: call.signal };
      const place = await takeTurn(partsOf(member, access, call), wanted);
      const { key, createRevision: revision } = place;
      return { header: headerOf(member), leader: { name, key, revision, leaseId: place.leaseId } };
    }),
    onUnary(Election.proclaim, async ({ leader, value }, call) => {
      const parts = partsOf(member, access, call);
      const revision = await changeValue(parts, placeOf(leader), value);
      if (revision === undefined) throw new GrpcError('unknown', 'election: not leader');
      return { header: headerOf(member, revision) };
    }),
    onUnary(Election.leader, async ({ name }, call) => {
      const { revision, first } = await firstInLine(partsOf(member, access, call), name);
      if (first === undefined) throw new GrpcError('unknown', 'election: no leader');
      return { header: headerOf(member, revision), kv: first };
    }),
    onServerStream(Election.observe, ({ name }, call) =>
      observe(member, partsOf(member, access, call), name, call.signal),
    ),
    onUnary(Election.resign, async ({ leader }, call) => {
      const revision = await giveUp(partsOf(member, access, call), placeOf(leader));
      return { header: headerOf(member, revision) };
    }),
  ];
}

function partsOf({ clock }: ServedMember, access: Access, call: Call<never>): TurnParts {
  return { store: access.storeOf(call), clock };
}

/** Every leader, and every value that it proclaims, in their order. */
async function* observe(
  member: ServedMember,
  parts: TurnParts,
  name: Uint8Array,
  signal: AbortSignal,
): AsyncGenerator<LeaderAnswer> {
  const { store } = parts;
  const answer = (revision: Revision, kv: KeyValue): LeaderAnswer => {
    return { header: headerOf(member, revision), kv };
  };
  while (!signal.aborted) {
    const { revision, first } = await firstInLine(parts, name);
    const startRevision = (revision + 1) as Revision;
    if (first === undefined) {
      // Somebody has to begin.
      const watch = store.watch(lineOf(name), { startRevision, noDeletes: true, signal });
      for await (const { kind } of watch) if (kind === 'events') break;
      continue;
    }
    yield answer(revision, first);
    const range = { start: first.key, end: keyAfter(first.key) };
    let isLeading = true;
    for await (const batch of store.watch(range, { startRevision, signal })) {
      for (const { kind, keyValue } of batch.kind === 'events' ? batch.events : []) {
        isLeading &&= kind === 'put';
        if (isLeading) yield answer(batch.revision, keyValue);
      }
      if (!isLeading) break;
    }
  }
}

function placeOf(leader: Of<typeof LeaderKey> | undefined): Place {
  if (leader === undefined) throw new GrpcError('unknown', '"leader" field must be provided');
  const { key, revision: createRevision, leaseId } = leader;
  requireKey(key);
  return { key, createRevision: Math.max(0, createRevision) as Revision, leaseId };
}
