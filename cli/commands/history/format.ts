/** An object's history as text for a terminal. */
import { styleText } from 'node:util';
import type { Change, ObjectHistory } from '../../../apiserver/control';
import { escapeControls } from '../../../base/encoding/escape-controls';

type Style = 'bold' | 'yellow' | 'green' | 'red' | 'cyan';
type Line = readonly [text: string, style?: Style | undefined];

const DIFF_STYLES: Readonly<Record<string, Style>> = { '+': 'green', '-': 'red', '@': 'cyan' };

const VERBS: Readonly<Record<Change['type'], string>> = {
  ADDED: 'created',
  MODIFIED: 'modified',
  DELETED: 'deleted',
  BASELINE: 'oldest retained state',
};

/** Oldest first. Control characters from the cluster are escaped. */
export function formatHistory({ items, compactRevision }: ObjectHistory, color: boolean): string {
  const sections = items.map((change): Line[] => [[heading(change), 'bold'], ...body(change)]);
  if (compactRevision > 0) {
    const cut = `--- history up to revision ${compactRevision} was compacted ---`;
    sections.unshift([[cut, 'yellow']]);
  }
  if (items.some(({ masked }) => masked)) {
    sections.push([['Secret values are masked. Add --reveal to show them.']]);
  }
  const render = ([text, style]: Line): string =>
    color && style !== undefined ? styleText(style, escapeControls(text)) : escapeControls(text);
  return sections.map((lines) => lines.map(render).join('\n')).join('\n\n');
}

function heading({ type, revision, manager, timeMs }: Change): string {
  const parts = [`revision ${revision}: ${VERBS[type]}`];
  if (manager !== undefined) {
    const how = `${manager.operation} ${manager.subresource}`.trim();
    parts.push(`by ${manager.name} (${how})`);
  }
  if (timeMs !== undefined) parts.push(`at ${new Date(timeMs).toISOString().slice(0, 19)}Z`);
  return parts.join(' ');
}

function body({ type, diff = '', problem }: Change): readonly Line[] {
  if (problem !== undefined) return [[problem, 'yellow']];
  // The previous entry already shows the state that was deleted.
  if (type === 'DELETED') return [];
  if (diff === '') return [['(no change outside managedFields)']];
  const lines = diff.split('\n');
  if (type === 'BASELINE') return lines.slice(1).map((line) => [` ${line.slice(1)}`]);
  return lines.map((line) => [line, DIFF_STYLES[line.charAt(0)]]);
}
