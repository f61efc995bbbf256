/** The text of `keelson du`. */
import { escapeControls } from '../../../base/encoding/escape-controls';
import { formatBytes } from '../../../base/encoding/format-bytes';
import { showBytes } from '../../../base/encoding/key-text';
import { renderTable } from '../../../base/table';
import type { UsageRow } from '../../../admin/usage/tally';
import type { UsageReport } from '../../../admin/usage/usage';

/** Keys come last in their rows, so that a long one does not widen a table. */
export function formatUsage(report: UsageReport): string {
  const { others, total } = report;
  const rest = others.prefixes > 0 ? [{ ...others, key: `(${others.prefixes} more)` }] : [];
  const sums: UsageRow[] = [...report.prefixes, ...rest, { ...total, key: '(total)' }];
  const named = (row: UsageRow): string => keyOf(row) + (row.resource ? `  (${row.resource})` : '');
  const tables = [
    [
      ['KEYS', 'LIVE', 'HISTORY', 'PREFIX'],
      ...sums.map((it) => [
        it.keys,
        formatBytes(it.liveBytes),
        formatBytes(it.historyBytes),
        named(it),
      ]),
    ],
    [
      ['LIVE', 'LARGEST KEYS'],
      ...report.largestKeys.map((it) => [formatBytes(it.liveBytes), keyOf(it)]),
    ],
    [
      ['WRITES', 'OLD VERSIONS', 'HISTORY', 'MOST REWRITTEN KEYS'],
      ...report.mostRewrittenKeys.map((it) => [
        it.writes,
        it.historyVersions,
        formatBytes(it.historyBytes),
        keyOf(it),
      ]),
    ],
  ];
  const texts = tables
    .filter((rows) => rows.length > 1)
    .map((rows) => renderTable(rows.map((row) => row.map((cell) => escapeControls(`${cell}`)))));
  return [...texts, ...[...notes(report)].map(escapeControls)].join('\n');
}

function keyOf({ key, keyBase64 }: UsageRow): string {
  return showBytes(keyBase64 === undefined ? Buffer.from(key) : Buffer.from(keyBase64, 'base64'));
}

function* notes({ member, revision, compactableBytes, total }: UsageReport): Generator<string> {
  if (member)
    yield `The whole store takes ${formatBytes(member.diskBytes)} of the quota of ${member.name}.`;
  if (member?.hasLeader === false) yield 'That member has no leader, so its data may be stale.';
  const later = total.historyBytes - compactableBytes;
  const more = later > 0 ? `, and a later one ${formatBytes(later)} more` : '';
  yield `A compaction at revision ${revision} would free ${formatBytes(compactableBytes)} of history${more}.`;
  if (member?.isFull === true) {
    yield 'ALARM: NOSPACE. A full store compacts by itself: delete live keys, or raise the quota.';
  }
}
