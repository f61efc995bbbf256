/** Lays out the data of `top`, `du` and a key's history as the page's tables. */
import type { Cell, StoreReport } from '../../../apiserver/control';
import type { StoredHistory } from '../../../apiserver/control/inspection/history';
import { NO_ID } from '../../../base/encoding/hex-id';
import type { ClusterLoad, LoadRates } from '../../../store/load/cluster-load';
import type { Usage, UsageRow } from '../../../admin/usage/tally';
import type { UsageReport } from '../../../admin/usage/usage';
import { showBytes } from '../../../base/encoding/key-text';

/** The Load view. */
export function loadReport({ members, clients, prefixes, deletes }: ClusterLoad): StoreReport {
  const rates = (row: LoadRates): Record<string, Cell> => ({
    Requests: row.requestsPerSecond,
    In: { bytes: row.bytesInPerSecond },
    Out: { bytes: row.bytesOutPerSecond },
    Scanned: row.keysScannedPerSecond,
    Slow: row.slowPerSecond,
    Rejected: row.rejectionsPerSecond,
    Watches: row.watches,
    'Rejected for': row.lastRejection,
  });
  return {
    summary: 'Rates per second over the last 10 to 15 seconds, and the watches that are open now.',
    warnings: members.flatMap((it) =>
      it.state === 'ok' ? [] : `${it.name || it.address} is not counted: ${it.reason}`,
    ),
    tables: {
      Members: members.flatMap((it) => (it.state === 'ok' ? { Name: it.name, ...rates(it) } : [])),
      'Large deletes': deletes.map((it) => ({
        Range: it.range,
        Client: it.client,
        User: it.user,
        Time: it.time,
        Revision: String(it.revision),
        Keys: it.keys,
      })),
      Clients: clients.map((it) => ({
        Client: it.client,
        User: it.user,
        Mostly: it.prefix,
        ...rates(it),
      })),
      Prefixes: prefixes.map((it) => ({ Prefix: it.prefix, ...rates(it) })),
    },
  };
}

/** The Space view. A row is a prefix if it ends with `separator`, or with a resource's slash. */
export function usageReport(report: UsageReport, prefix: string, separator: string): StoreReport {
  const { member, others } = report;
  const sizes = (row: Usage): Record<string, Cell> => ({
    Live: { bytes: row.liveBytes },
    History: { bytes: row.historyBytes },
    'Old versions': row.historyVersions,
  });
  const sums = (row: Usage): Record<string, Cell> => ({ Keys: row.keys, ...sizes(row) });
  const keyOf = ({ key, keyBase64 }: UsageRow): string =>
    showBytes(keyBase64 === undefined ? Buffer.from(key) : Buffer.from(keyBase64, 'base64'));
  const keyRow = (row: UsageRow): Record<string, Cell> => ({
    Key: { key: keyOf(row) },
    ...sizes(row),
  });
  const prefixes = report.prefixes.map((row): Record<string, Cell> => {
    const key = keyOf(row);
    const Resource = row.resource ?? '';
    const isPrefix = key !== prefix && (key.endsWith(separator) || (Resource && key.endsWith('/')));
    return { Prefix: isPrefix ? { prefix: key } : { key }, Resource, ...sums(row) };
  });
  if (others.prefixes > 0) prefixes.push({ Prefix: `(${others.prefixes} more)`, ...sums(others) });
  const freed = { 'A compaction frees': { bytes: report.compactableBytes } };
  return {
    summary: `Read from ${member?.name} at revision ${report.revision}. Sizes are uncompressed.`,
    warnings: member?.hasLeader ? [] : ['That member has no leader, so its data may be stale.'],
    tables: {
      Total: [{ Prefix: prefix || '(all keys)', ...freed, ...sums(report.total) }],
      Prefixes: prefixes,
      'Largest keys': report.largestKeys.map(keyRow),
      'Most rewritten keys': report.mostRewrittenKeys.map((it) => ({
        ...keyRow(it),
        Writes: it.writes,
      })),
    },
  };
}

/** The Keys view, without any value. */
export function historyReport(key: string, history: StoredHistory): StoreReport {
  const { changes, next, compactRevision } = history;
  const Revisions = changes.map(({ revision, type, current }) => ({
    Revision: String(revision),
    Change: type.toLowerCase(),
    Lease: current === undefined || current.leaseId === NO_ID ? '' : current.leaseId,
    Version: current?.version ?? '',
    Size: current ? { bytes: current.value.length } : '',
    // The oldest retained state was usually written before the compact revision.
    Value: current ? { value: { key, revision: Math.max(revision, compactRevision) } } : '',
  }));
  const summary =
    (changes.length === 0 ? 'No revisions found. ' : '') +
    (compactRevision > 0 ? `Changes up to revision ${compactRevision} were compacted.` : '');
  return { summary, warnings: [], tables: { Revisions }, next };
}
