/** An object's history as text for a terminal. */
import type { Change, ObjectHistory } from '../../../apiserver/control';
import type { StyledLine } from '../../output/print';

const DIFF_STYLES: Readonly<Record<string, StyledLine[1]>> = {
  '+': 'green',
  '-': 'red',
  '@': 'cyan',
};

const VERBS: Readonly<Record<Change['type'], string>> = {
  ADDED: 'created',
  MODIFIED: 'modified',
  DELETED: 'deleted',
  BASELINE: 'oldest retained state',
};

/** Oldest first. */
export function formatHistory({ items, compactRevision }: ObjectHistory): readonly StyledLine[] {
  const sections = items.map((change): StyledLine[] => [
    [heading(change), 'bold'],
    ...body(change),
  ]);
  if (compactRevision > 0) {
    const cut = `--- history up to revision ${compactRevision} was compacted ---`;
    sections.unshift([[cut, 'yellow']]);
  }
  if (items.some(({ masked }) => masked)) {
    sections.push([['Secret values are masked. Add --reveal to show them.']]);
  }
  return sections.flatMap((lines, i): StyledLine[] => (i === 0 ? lines : [[''], ...lines]));
}

function heading(change: Change): string {
  const { type, revision, terminating, author, timeMs } = change;
  const parts = [`revision ${revision}: ${terminating ? 'marked for deletion' : VERBS[type]}`];
  const writer = writerOf(change);
  if (writer !== undefined) parts.push(`by ${writer}`);
  if (author !== undefined) parts.push(`as ${author.user}`);
  if (timeMs !== undefined) parts.push(`at ${new Date(timeMs).toISOString().slice(0, 19)}Z`);
  return parts.join(' ');
}

/** The field manager, else the program and verb of the request. */
function writerOf({ manager, author }: Change): string | undefined {
  const describe = (name: string, ...how: string[]): string => `${name} (${how.join(' ').trim()})`;
  if (manager !== undefined) return describe(manager.name, manager.operation, manager.subresource);
  if (author === undefined) return undefined;
  return describe(author.userAgent.split('/')[0] || 'unknown', author.verb, author.subresource);
}

function body({ type, diff = '', problem }: Change): readonly StyledLine[] {
  if (problem !== undefined) return [[problem, 'yellow']];
  // The previous entry already shows the state that was deleted.
  if (type === 'DELETED') return [];
  if (diff === '') return [['(no change outside managedFields)']];
  const lines = diff.split('\n');
  if (type === 'BASELINE') return lines.slice(1).map((line) => [` ${line.slice(1)}`]);
  return lines.map((line) => [line, DIFF_STYLES[line.charAt(0)]]);
}
