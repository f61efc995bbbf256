/**
 * Turns among clients, of which locks and elections are made: each has a key of its own under one
 * prefix, tied to its lease, and it is the turn of the one whose key was created first. A client
 * waits for the last key before its own alone, so that nobody wakes all.
 */
import {
  concatBytes,
  EMPTY_BYTES,
  equalBytes,
  keyAfter,
  prefixRangeEnd,
  utf8,
} from '../../../base/encoding/bytes';
import { delay, type Clock } from '../../../base/ports/clock';
import { NO_ID } from '../../../base/encoding/hex-id';
import type { KeyRange, KeyValue, Operation, Revision } from '../../kv';
import { GrpcError } from '../grpc';
import { toGrpcError } from '../refusals';
import type { UserStore } from '../user-store';

/** What turns are taken in. */
export interface TurnParts {
  readonly store: Pick<
    UserStore,
    'get' | 'grantLease' | 'keepAliveLease' | 'list' | 'txn' | 'watch'
  >;
  readonly clock: Clock;
}

/** The key of a client. */
export interface Place {
  readonly key: Uint8Array;
  readonly createRevision: Revision;
  readonly leaseId: string;
}

/** What a client stands in line for. */
export interface WantedTurn {
  readonly name: Uint8Array;
  /** `NO_ID`: one is granted, and renewed as long as the client waits. */
  readonly leaseId: string;
  readonly value?: Uint8Array;
  readonly signal: AbortSignal;
}

const OWN_LEASE_SECONDS = 60;

/** The keys of all who stand in line for `name`. */
export function lineOf(name: Uint8Array): KeyRange {
  const start = concatBytes(name, utf8('/'));
  return { start, end: prefixRangeEnd(start) };
}

/** Whose turn it is; undefined if nobody's. */
export async function firstInLine(
  { store }: TurnParts,
  name: Uint8Array,
): Promise<{ readonly revision: Revision; readonly first: KeyValue | undefined }> {
  const selection = { sortBy: 'createRevision', order: 'ascending' } as const;
  const { revision, keyValues } = await store.list(lineOf(name), { limit: 1, selection });
  return { revision, first: keyValues[0] };
}

/** Stands in line and resolves when it is the client's turn; whoever leaves gives its place up. */
export async function takeTurn(parts: TurnParts, wanted: WantedTurn): Promise<Place> {
  const { store, clock } = parts;
  const { name, signal } = wanted;
  const waiting = new AbortController();
  const leaseId =
    wanted.leaseId === NO_ID ? (await store.grantLease(OWN_LEASE_SECONDS)).leaseId : wanted.leaseId;
  const renew = async (): Promise<void> => {
    for (;;) {
      await delay(clock, (OWN_LEASE_SECONDS * 1_000) / 3, waiting.signal);
      if (waiting.signal.aborted) return;
      await store.keepAliveLease(leaseId);
    }
  };
  // Without a leader there is no renewal, and no turn either: the wait fails by itself.
  if (wanted.leaseId === NO_ID) renew().catch(() => undefined);
  let place: Place | undefined;
  try {
    place = await standInLine(parts, { ...wanted, leaseId });
    await awaitOthers(parts, name, place.createRevision, signal);
    const { keyValue } = await store.get(place.key);
    if (keyValue?.createRevision === place.createRevision) return place;
    throw new GrpcError('unknown', 'mutex: session is expired');
  } catch (error) {
    // Else all behind it would wait for nobody until its lease ends. If it cannot leave, the caller
    // still hears of what came first; but a bug is thrown again.
    if (place !== undefined) await giveUp(parts, place).catch(toGrpcError);
    throw error;
  } finally {
    waiting.abort();
  }
}

/** Leaves the line, if the key is still the client's; resolves with the store's revision. */
export async function giveUp(
  { store }: TurnParts,
  place: Omit<Place, 'leaseId'>,
): Promise<Revision> {
  const { revision } = await store.txn({
    compare: [isStillThere(place)],
    success: [{ kind: 'deleteRange', range: { key: place.key }, withPrevious: false }],
    failure: [],
  });
  return revision;
}

/** Changes the value of a key that is still the client's; undefined if it is not. */
export async function changeValue(
  { store }: TurnParts,
  place: Place,
  value: Uint8Array,
): Promise<Revision | undefined> {
  const { succeeded, revision } = await store.txn({
    compare: [isStillThere(place)],
    success: [put(place.key, value, place.leaseId)],
    failure: [],
  });
  return succeeded ? revision : undefined;
}

async function standInLine(
  parts: TurnParts,
  { name, leaseId, value = EMPTY_BYTES }: WantedTurn,
): Promise<Place> {
  const key = concatBytes(name, utf8(`/${leaseId.replace(/^0+/, '')}`));
  const { succeeded, revision, results } = await parts.store.txn({
    compare: [{ range: { key }, operator: 'equal', target: 'createRevision', number: 0 }],
    success: [put(key, value, leaseId)],
    failure: [
      {
        kind: 'range',
        range: { key },
        revision: 0 as Revision,
        limit: 1,
        keysOnly: false,
        countOnly: false,
      },
    ],
  });
  if (succeeded) return { key, createRevision: revision, leaseId };
  // The same lease stands there already: that is one place, with the newest value.
  const [found] = results;
  const present = found?.kind === 'range' ? found.keyValues[0] : undefined;
  const place = { key, createRevision: present?.createRevision ?? revision, leaseId };
  if (present !== undefined && !equalBytes(present.value, value)) {
    await changeValue(parts, place, value);
  }
  return place;
}

/** Resolves when no key is left that was created before `createRevision`. */
async function awaitOthers(
  { store }: TurnParts,
  name: Uint8Array,
  createRevision: Revision,
  signal: AbortSignal,
): Promise<void> {
  const selection = {
    sortBy: 'createRevision',
    order: 'descending',
    maxCreateRevision: (createRevision - 1) as Revision,
  } as const;
  for (;;) {
    const { revision, keyValues } = await store.list(lineOf(name), { limit: 1, selection, signal });
    const [before] = keyValues;
    if (before === undefined) return;
    const options = { startRevision: (revision + 1) as Revision, noPuts: true, signal };
    const watch = store.watch({ start: before.key, end: keyAfter(before.key) }, options);
    for await (const { kind } of watch) if (kind === 'events') break;
    if (signal.aborted) throw signal.reason;
  }
}

function isStillThere({ key, createRevision: number }: Omit<Place, 'leaseId'>): {
  readonly range: { readonly key: Uint8Array };
  readonly operator: 'equal';
  readonly target: 'createRevision';
  readonly number: number;
} {
  return { range: { key }, operator: 'equal', target: 'createRevision', number };
}

function put(key: Uint8Array, value: Uint8Array, leaseId: string): Operation {
  return { kind: 'put', key, value, leaseId, withPrevious: false };
}
