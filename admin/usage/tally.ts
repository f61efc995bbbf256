/**
 * Sums versions by key and by prefix. They arrive in key order, so only one key and one prefix are
 * open at a time, and the rankings are exact in bounded memory. A key has a character per byte.
 */
import { isUtf8 } from 'node:buffer';
import { bytesId } from '../../base/encoding/bytes';
import { registryResourceOf } from '../../store/registry-resource';
import type { VersionSize } from '../../store/version-size';

/** Bytes are those of keys and values, before compression. */
export interface Usage {
  keys: number;
  liveBytes: number;
  /** Replaced or deleted, and not compacted. */
  historyVersions: number;
  historyBytes: number;
}

/** The usage of a key or a prefix. */
export interface UsageRow extends Usage {
  /** Untrusted text. If the bytes are not UTF-8, `keyBase64` has them exactly. */
  readonly key: string;
  readonly keyBase64?: string;
  /** The resource of Kubernetes, such as `nodes` or `widgets.example.com`. */
  readonly resource?: string;
}

/** Which keys to count, and how to group them. */
export interface UsageQuery {
  readonly prefix?: string | Uint8Array | undefined;
  /** The levels below `prefix` that tell rows apart. Default 1. A resource is one level. */
  readonly depth?: number | undefined;
  /** Ends a level. Default `/`. */
  readonly separator?: string | Uint8Array | undefined;
  /** The length of each ranking. Default 10. */
  readonly limit?: number | undefined;
}

/** The sums and rankings of a range. */
export interface UsageSummary {
  readonly total: Usage;
  /** The part of the history that a compaction at the current revision drops. */
  readonly compactableBytes: number;
  /** By live and history bytes together. A key with too few levels is a row of its own. */
  readonly prefixes: readonly UsageRow[];
  /** The prefixes beyond the limit. */
  readonly others: Usage & { readonly prefixes: number };
  readonly largestKeys: readonly UsageRow[];
  /** By versions in the history, and then by `writes`, which counts from the key's creation. */
  readonly mostRewrittenKeys: readonly (UsageRow & { readonly writes: number })[];
}

type Sum = Usage & { readonly key: string };
type KeySum = Sum & { writes: number };

const NONE: Usage = { keys: 0, liveBytes: 0, historyVersions: 0, historyBytes: 0 };

/** A compaction drops the versions that ended below `compactTarget`. */
export async function tally(
  chunks: AsyncIterable<readonly VersionSize[]>,
  query: UsageQuery,
  compactTarget: number,
): Promise<UsageSummary> {
  const { limit = 10 } = query;
  const prefixOf = grouping(query);
  const prefixes = ranking<Sum>(
    limit,
    (a, b) => a.liveBytes + a.historyBytes - b.liveBytes - b.historyBytes,
  );
  const largest = ranking<Sum>(limit, (a, b) => a.liveBytes - b.liveBytes);
  const rewritten = ranking<KeySum>(
    limit,
    (a, b) => a.historyVersions - b.historyVersions || a.writes - b.writes,
  );
  const total = { ...NONE };
  const others = { ...NONE, prefixes: 0 };
  let compactableBytes = 0;
  let group: Sum | undefined;
  let open: KeySum | undefined;
  const endGroup = (): void => {
    const dropped = group && prefixes.offer(group);
    if (dropped === undefined) return;
    add(others, dropped);
    others.prefixes += 1;
  };
  const endKey = (): void => {
    if (open === undefined) return;
    if (open.keys > 0) largest.offer(open);
    if (open.writes > 1 || open.keys + open.historyVersions > 1) rewritten.offer(open);
    const key = prefixOf(open.key);
    if (group?.key !== key) {
      endGroup();
      group = { key, ...NONE };
    }
    add(group, open);
    add(total, open);
  };
  for await (const chunk of chunks) {
    for (const { key: keyBytes, valueBytes, version, endRevision } of chunk) {
      const key = bytesId(keyBytes);
      const bytes = keyBytes.length + valueBytes;
      if (open?.key !== key) {
        endKey();
        open = { key, ...NONE, writes: version };
      }
      if (endRevision === 0) Object.assign(open, { keys: 1, liveBytes: bytes, writes: version });
      else {
        open.historyVersions += 1;
        open.historyBytes += bytes;
        if (endRevision < compactTarget) compactableBytes += bytes;
      }
    }
  }
  endKey();
  endGroup();
  return {
    total,
    compactableBytes,
    prefixes: prefixes.rows.map(shown),
    others,
    largestKeys: largest.rows.map(shown),
    mostRewrittenKeys: rewritten.rows.map(shown),
  };
}

/** The keys of one prefix must be neighbours in key order. */
function grouping({
  prefix = '',
  depth = 1,
  separator = '/',
}: UsageQuery): (key: string) => string {
  const start = Buffer.from(prefix).length;
  const mark = bytesId(Buffer.from(separator));
  return (key) => {
    const resourceEnd = registryResourceOf(key)?.prefix.length ?? 0;
    // A stray key lies between resources, so its prefix would get several rows.
    if (resourceEnd === 0 && key.startsWith('/registry/')) return key;
    let end = Math.max(start, resourceEnd);
    for (let level = end > start + 1 ? 1 : 0; level < depth; level++) {
      // A leading separator ends no level.
      const at = key.indexOf(mark, end + 1);
      if (at < 0) return key;
      end = at + mark.length;
    }
    return key.slice(0, end);
  };
}

/** Keeps the greatest rows, greatest first. `offer` returns the row that no longer fits. */
function ranking<Row>(
  limit: number,
  compare: (a: Row, b: Row) => number,
): { readonly rows: readonly Row[]; offer(row: Row): Row | undefined } {
  const rows: Row[] = [];
  const offer = (row: Row): Row | undefined => {
    rows.splice(rows.findLastIndex((each) => compare(each, row) >= 0) + 1, 0, row);
    return rows.length > limit ? rows.pop() : undefined;
  };
  return { rows, offer };
}

function add(sum: Usage, part: Usage): void {
  sum.keys += part.keys;
  sum.liveBytes += part.liveBytes;
  sum.historyVersions += part.historyVersions;
  sum.historyBytes += part.historyBytes;
}

function shown<Row extends Sum>(row: Row): Row & UsageRow {
  const bytes = Buffer.from(row.key, 'latin1');
  const resource = registryResourceOf(row.key)?.name;
  return {
    ...row,
    key: bytes.toString(),
    ...(!isUtf8(bytes) && { keyBase64: bytes.toString('base64') }),
    ...(resource !== undefined && { resource }),
  };
}
