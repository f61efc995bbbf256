/** `keelson undelete` without a selection: it lists the deletions, and writes nothing. */
import { renderTable } from '../../../base/table';
import {
  listDeletions,
  type DeletionList,
  type DeletionRow,
  type Obstacle,
  type Tally,
} from '../../../admin/undelete/deletion-list';
import { describeDelete } from '../../../admin/undelete/large-deletes';
import { describeStart, nothingFound, type Source } from '../../../admin/undelete/selection';
import type { Parts, UndeleteFlags } from './parts';
import { keyCount, plainRows, sampleText, timeText } from './report';
import type { SurveyedStore } from './surveyed-store';

/** What `--json` prints of a list. */
export type ListReport = DeletionList &
  SurveyedStore['historyFields'] & {
    readonly warnings?: readonly string[];
    /** Why the command fails. */
    readonly failure?: string;
  };

const NO_SELECTION =
  '--yes needs a selection, so nothing was changed. Pass --since with a listed revision, or with ' +
  'a time before the accident, such as --since 10m.';

const HEADER = ['TIME', 'DELETED', 'WITH LATER ONES', 'RESTORES', 'ALONE', 'KEYS'];
const ADVICE =
  'Nothing was changed. To see a plan, add a --since, which restores its row and all later ' +
  'deletions, or a --deleted.';
const OBSTACLES: Readonly<Record<Obstacle, string>> = {
  encrypted:
    'the Namespace or CRD is encrypted, so the start of its termination cannot be seen. Pass a ' +
    '--revision from before that.',
  compacted:
    'the Namespace or CRD began to terminate in compacted history. Pass --since with a time ' +
    'before that, and a --backup.',
  noParent:
    'the Namespace or CRD was already gone. Pass an earlier --since, if needed with a --backup.',
};

/** Shows the list. With `--yes` it fails, so that no script takes it for a restore. */
export async function list(
  store: SurveyedStore,
  { show, yes }: UndeleteFlags,
  { say, tuning }: Parts,
): Promise<ListReport> {
  const { origin, needsParent, warnings } = store;
  if (origin.source.found.deletions.length === 0) throw nothingFound(origin.source);
  const judge = store.judge({ allowsOlder: false, isSince: true });
  const listed = await listDeletions(origin, { show, needsParent, judge, tuning });
  listLines(listed, origin.source).forEach(say);
  return {
    ...listed,
    deletions: plainRows(listed.deletions),
    ...store.historyFields,
    ...(warnings.length > 0 && { warnings }),
    ...(yes === true && { failure: NO_SELECTION }),
  };
}

/** The table, and what it leaves out. */
function listLines({ deletions, omitted, locksAndEvents }: DeletionList, store: Source): string[] {
  const lines = deletions.length === 0 ? [] : tableLines(deletions);
  const obstacles = new Set(deletions.flatMap((row) => ('obstacle' in row ? row.obstacle : [])));
  for (const obstacle of obstacles) lines.push(`Rows without --since: ${OBSTACLES[obstacle]}`);
  if (omitted.deletions > 0) {
    lines.push(
      `Not listed: ${tallyText(omitted)}, neither among the newest nor the largest (see --show).`,
    );
  }
  if (locksAndEvents.deletions > 0) {
    lines.push(`Not listed: ${tallyText(locksAndEvents)}, only locks or Events.`);
  }
  if (store.found.from > 1) {
    lines.push(`${describeStart(store)} Earlier deletions need a --backup.`);
    lines.push(...store.compacted.map((each) => `  ${describeDelete(each)}`));
  }
  return [...lines, ADVICE];
}

function tableLines(rows: readonly DeletionRow[]): string[] {
  const cells = rows.map((row) => [
    timeText(row),
    keyCount(row.keys),
    ...effectCells(row),
    row.flags,
    row.sender === undefined ? sampleText(row) : `${sampleText(row)} by ${row.sender}`,
  ]);
  const table = renderTable([HEADER, ...cells]);
  return ['Deletions, newest first:', ...table.trimEnd().split('\n')];
}

function effectCells(row: DeletionRow): [flag: string, restores: string] {
  if ('obstacle' in row) return ['-', '-'];
  const skips = row.skips > 0 ? `, skips ${row.skips}` : '';
  return [`--since ${row.since}`, `${keyCount(row.restores)}${skips}`];
}

function tallyText({ deletions, keys }: Tally): string {
  return `${deletions} ${deletions === 1 ? 'deletion' : 'deletions'} of ${keyCount(keys)}`;
}
