/** Digests for comparing two stores: a key count and a hash for each resource. */
import { fromUtf8, keyAfter } from '../../base/encoding/bytes';
import {
  addHash128,
  emptyHash128,
  hash128,
  hash128ToHex,
  type Hash128,
} from '../../base/encoding/hash128';
import { NO_ID } from '../../base/encoding/hex-id';
import type { KeyRange, KeyValue, Kv, Revision } from '..';

/** The count and hash of one resource's keys. */
export interface ResourceDigest {
  readonly count: number;
  /** Covers keys, values, and whether each has a lease. */
  readonly hash: string;
}

const PAGE_KEYS = 1_000;

/** Yields a range page by page: at `revision`, or else each page at the latest revision. */
export async function* pagesOf(
  kv: Kv,
  range: KeyRange,
  revision?: Revision,
): AsyncGenerator<readonly KeyValue[]> {
  let { start } = range;
  for (;;) {
    const options = { limit: PAGE_KEYS, ...(revision === undefined ? {} : { revision }) };
    const { keyValues, more } = await kv.list({ start, end: range.end }, options);
    yield keyValues;
    const last = keyValues.at(-1);
    if (!more || last === undefined) return;
    start = keyAfter(last.key);
  }
}

/** Digests a range at one revision, grouped by the first path segment after the range's start. */
export async function digestOf(
  kv: Kv,
  range: KeyRange,
  revision: Revision,
): Promise<ReadonlyMap<string, ResourceDigest>> {
  const sums = new Map<string, { count: number; readonly sum: Hash128 }>();
  for await (const page of pagesOf(kv, range, revision)) {
    for (const pair of page) {
      const resource = resourceOf(pair.key, range);
      const found = sums.getOrInsertComputed(resource, () => ({ count: 0, sum: emptyHash128() }));
      found.count += 1;
      addHash128(found.sum, hashOf(pair));
    }
  }
  return new Map(
    Array.from(sums, ([resource, { count, sum }]) => [
      resource,
      { count, hash: hash128ToHex(sum) },
    ]),
  );
}

/** Describes the resources whose digests differ, with their key counts in both stores. */
export function differences(
  source: ReadonlyMap<string, ResourceDigest>,
  target: ReadonlyMap<string, ResourceDigest>,
): readonly string[] {
  const resources = [...new Set([...source.keys(), ...target.keys()])];
  return resources.flatMap((resource) => {
    const ours = source.get(resource);
    const theirs = target.get(resource);
    if (ours?.count === theirs?.count && ours?.hash === theirs?.hash) return [];
    return `${resource} (${ours?.count ?? 0} keys in the source, ${theirs?.count ?? 0} in the target)`;
  });
}

function resourceOf(key: Uint8Array, { start }: KeyRange): string {
  return fromUtf8(key.subarray(start.length)).split('/', 1)[0] ?? '';
}

function hashOf({ key, value, leaseId }: KeyValue): Hash128 {
  const hash = emptyHash128();
  hash128(key, hash);
  hash128(value, hash);
  hash128(Uint8Array.of(leaseId === NO_ID ? 0 : 1), hash);
  return hash;
}
