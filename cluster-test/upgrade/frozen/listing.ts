/** What a store holds, in a form that every release and interface gives alike. */
import { createHash } from 'node:crypto';

/** A key as one version of it was stored. */
export interface Version {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  /** Sixteen hex digits, which are zeros for no lease. */
  readonly leaseId: string;
}

/** An event of a watch. */
export interface Change {
  readonly kind: 'put' | 'delete';
  readonly keyValue: Version;
}

/** A lease, with the TTL of its grant. */
export interface StoredLease {
  readonly leaseId: string;
  readonly ttlSeconds: number;
  readonly keys: readonly Buffer[];
}

/** Reads a store through one of its interfaces. */
export interface Reader {
  revision(): Promise<number>;
  /** All keys. Resolves with undefined if the revision is compacted. */
  list(revision: number): Promise<readonly Version[] | undefined>;
  /** The events of all keys, from the first revision up to the last. */
  changes(first: number, last: number): Promise<readonly Change[]>;
  leases(): Promise<readonly StoredLease[]>;
  /** A line for each user and role. Only etcd's API has them. */
  users(): Promise<readonly string[]>;
}

/** The content of a store, with a line for each item so that a difference is easy to read. */
export interface Listing {
  readonly revision: number;
  readonly keys: readonly string[];
  readonly oldestRevision: number;
  readonly oldestKeys: readonly string[];
  readonly history: readonly string[];
  readonly leases: readonly string[];
  readonly users: readonly string[];
}

const SHOWN_BYTES_MAX = 32;

/** Lists a store that no client writes to. */
export async function readListing(reader: Reader): Promise<Listing> {
  const revision = await reader.revision();
  const keys = (await reader.list(revision)) ?? [];
  const oldestRevision = await findOldestRevision(reader, revision);
  const oldestKeys = (await reader.list(oldestRevision)) ?? [];
  const changes = await reader.changes(oldestRevision + 1, revision);
  const leases = await reader.leases();
  return {
    revision,
    keys: keys.map(describeVersion),
    oldestRevision,
    oldestKeys: oldestKeys.map(describeVersion),
    history: changes.map(describeChange),
    leases: leases.map(describeLease).sort(),
    users: await reader.users(),
  };
}

/** A binary search, because a restored store begins at a very high revision. */
async function findOldestRevision(reader: Reader, current: number): Promise<number> {
  let compacted = 0;
  let readable = current;
  while (readable - compacted > 1) {
    const middle = compacted + Math.floor((readable - compacted) / 2);
    if ((await reader.list(middle)) === undefined) compacted = middle;
    else readable = middle;
  }
  return readable;
}

function describeVersion(stored: Version): string {
  const { key, value, createRevision, modRevision, version, leaseId } = stored;
  const revisions = `created ${createRevision}, changed ${modRevision}, version ${version}`;
  return `${show(key)} = ${show(value)}, ${revisions}, lease ${leaseId}`;
}

function describeChange({ kind, keyValue }: Change): string {
  if (kind === 'put') return `put ${describeVersion(keyValue)}`;
  return `delete ${show(keyValue.key)} at ${keyValue.modRevision}`;
}

function describeLease({ leaseId, ttlSeconds, keys }: StoredLease): string {
  return `${leaseId} for ${ttlSeconds} s: ${keys.map(show).sort().join(' ')}`;
}

/** Short bytes as they are, and long ones by their start and digest. */
function show(bytes: Buffer): string {
  const start = JSON.stringify(bytes.toString('latin1', 0, SHOWN_BYTES_MAX));
  if (bytes.length <= SHOWN_BYTES_MAX) return start;
  return `${start}…${createHash('sha256').update(bytes).digest('hex').slice(0, 16)}`;
}
