/**
 * Client sessions in the engine, one record each. A record holds no keys or values: a deleted
 * secret must not outlive its history here, and a write's cost must not grow with its result.
 *
 *   key      80 ‖ u64(sessionId)
 *   body     u32 token · varint lastIndex · varint writes · varint floor · outcome*
 *   outcome  varint (sequence - floor) · u8 kind · varint revision ·
 *            [leaseGrant: leaseId · varint ttlSeconds] · [failed: varint length ‖ error code]
 */
import { fromUtf8, utf8 } from '../../base/encoding/bytes';
import { readU64 } from '../../base/encoding/safe-integer';
import type { StoreErrorCode } from '../errors';
import type { Revision } from '../kv';
import type { Session } from '../write-id';
import { decodeBody, type BodyReader, type RecordWriter } from './checked-record';
import { NAMESPACE } from './keyspace';

/** Enough about an applied write to rebuild its result when the client repeats it. */
export type WriteOutcome = { readonly revision: Revision } & (
  | {
      /**
       * - `done`: the result is the revision alone.
       * - `successPuts`, `failurePuts`: a transaction ran that branch, and returned no data.
       * - `reevaluate`: any other transaction. `revision` is the one before it, at which it can be
       *   evaluated again.
       */
      readonly kind: 'done' | 'successPuts' | 'failurePuts' | 'reevaluate';
    }
  | { readonly kind: 'leaseGrant'; readonly leaseId: string; readonly ttlSeconds: number }
  /** Without the message: the record is hashed, and wording differs between versions. */
  | { readonly kind: 'failed'; readonly code: StoreErrorCode }
);

/** A session as it is stored. */
export interface SessionRecord extends Session {
  /** The index of the last entry that used it. */
  lastIndex: number;
  /** How many of its writes were applied. */
  writes: number;
  /** Writes below this sequence are never applied, and their outcomes are gone. */
  floor: number;
  /** By sequence, in log order. Invariant: no sequence is below `floor`. */
  readonly outcomes: Map<number, WriteOutcome>;
}

/** The position in this list is the kind's number on disk. */
const KINDS: readonly WriteOutcome['kind'][] = [
  'successPuts',
  'reevaluate',
  'failurePuts',
  'done',
  'leaseGrant',
  'failed',
];

/** Encodes a session. */
export function encodeSession(
  writer: RecordWriter,
  session: SessionRecord,
): { readonly key: Uint8Array; readonly value: Uint8Array } {
  const { sessionId, token, lastIndex, writes, floor, outcomes } = session;
  writer.key(NAMESPACE.session).u64(sessionId).body();
  writer.u32(token).varint(lastIndex).varint(writes).varint(floor);
  outcomes.forEach((outcome, sequence) => {
    writer.reserve().varint(sequence - floor);
    writer.u8(KINDS.indexOf(outcome.kind)).varint(outcome.revision);
    if (outcome.kind === 'leaseGrant') writer.id(outcome.leaseId).varint(outcome.ttlSeconds);
    else if (outcome.kind === 'failed') writer.lengthAndRaw(utf8(outcome.code));
  });
  return writer.finish();
}

/** Checks and reads a session. */
export function decodeSession(location: string, key: Uint8Array, value: Uint8Array): SessionRecord {
  return decodeBody(location, key, value, (body) => {
    const sessionId = readU64(new DataView(key.buffer, key.byteOffset, key.byteLength), 1);
    const token = body.u32();
    const lastIndex = body.next();
    const writes = body.next();
    const floor = body.next();
    const outcomes = new Map<number, WriteOutcome>();
    while (body.offset < body.bytes.length) outcomes.set(floor + body.next(), readOutcome(body));
    return { sessionId, token, lastIndex, writes, floor, outcomes };
  });
}

function readOutcome(body: BodyReader): WriteOutcome {
  const kind = KINDS[body.u8()];
  if (kind === undefined) throw new RangeError('Invalid session record: unknown outcome');
  const revision = body.next() as Revision;
  if (kind === 'leaseGrant') return { kind, revision, leaseId: body.id(), ttlSeconds: body.next() };
  if (kind !== 'failed') return { kind, revision };
  return { kind, revision, code: fromUtf8(body.raw(body.next())) as StoreErrorCode };
}
