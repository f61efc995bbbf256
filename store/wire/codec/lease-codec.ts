/** Requests and answers about leases as bytes (`kv-wire.proto`). */
import { hexIdFromBytes, hexIdToBytes, NO_ID } from '../../../base/encoding/hex-id';
import type { ProtoWriter } from '../../../base/encoding/proto-writer';
import type { ProtoReader } from '../../../base/encoding/protobuf';
import type { Revision } from '../../kv';
import type { ClientBody, ServerBody } from '../messages';

type Request<Kind extends ClientBody['kind']> = Extract<ClientBody, { readonly kind: Kind }>;
type Answer<Kind extends ServerBody['kind']> = Extract<ServerBody, { readonly kind: Kind }>;

/** Writes the fields of a grant. */
export function writeGrant(writer: ProtoWriter, body: Request<'grantLease'>): void {
  writer.counter(1, body.ttlSeconds).id(50, body.leaseId);
}

/** Reads them. */
export function readGrant(reader: ProtoReader): Request<'grantLease'> {
  let ttlSeconds = 0;
  let leaseId = NO_ID;
  while (reader.next()) {
    if (reader.field === 1) ttlSeconds = reader.counter();
    else if (reader.field === 50) leaseId = reader.id();
    else reader.skip();
  }
  return { kind: 'grantLease', ttlSeconds, leaseId };
}

/** Writes what is left of a lease; nothing of one that does not exist. */
export function writeTimeToLive(writer: ProtoWriter, { lease }: Answer<'leaseTimeToLive'>): void {
  writer.counter(1, lease.revision).id(2, lease.leaseId).counter(3, lease.ttlSeconds);
  if (lease.remainingSeconds >= 0) writer.counterAlways(4, lease.remainingSeconds);
  for (const key of lease.keys) writer.bytesAlways(5, key);
}

/** Reads it. */
export function readTimeToLive(reader: ProtoReader): Answer<'leaseTimeToLive'> {
  const keys: Uint8Array[] = [];
  let revision = 0;
  let leaseId = NO_ID;
  let ttlSeconds = 0;
  let remainingSeconds = -1;
  while (reader.next()) {
    if (reader.field === 1) revision = reader.counter();
    else if (reader.field === 2) leaseId = reader.id();
    else if (reader.field === 3) ttlSeconds = reader.counter();
    else if (reader.field === 4) remainingSeconds = reader.counter();
    else if (reader.field === 5) keys.push(reader.bytes());
    else reader.skip();
  }
  const lease = { revision: revision as Revision, leaseId, ttlSeconds, remainingSeconds, keys };
  return { kind: 'leaseTimeToLive', lease };
}

/** Writes the ids of all leases. */
export function writeLeaseList(writer: ProtoWriter, { list }: Answer<'leaseList'>): void {
  writer.counter(1, list.revision);
  for (const leaseId of list.leaseIds) writer.bytesAlways(2, hexIdToBytes(leaseId));
}

/** Reads them. */
export function readLeaseList(reader: ProtoReader): Answer<'leaseList'> {
  const leaseIds: string[] = [];
  let revision = 0;
  while (reader.next()) {
    if (reader.field === 1) revision = reader.counter();
    else if (reader.field === 2) leaseIds.push(hexIdFromBytes(reader.bytes()));
    else reader.skip();
  }
  return { kind: 'leaseList', list: { revision: revision as Revision, leaseIds } };
}
