/** A line diff of YAML whose context is the path to each change, not the neighbouring lines. */
import { diffArrays } from 'diff';
import { commonEnds, LINE_LENGTH_MAX, type DiffLine } from './line-diff';

/** A minimal diff takes quadratic time. Beyond this many edits, all is shown as replaced. */
const LINE_EDITS_MAX = 1000;
/** How far from its own position, in long lines, a long line looks for its counterpart. */
const PAIRING_DISTANCE_MAX = 8;

/** All lines of both sides. */
export function diffYaml(before: string[], after: string[]): DiffLine[] {
  const parts = diffArrays(before, after, { maxEditLength: LINE_EDITS_MAX }) ?? [
    { value: before, removed: true, added: false },
    { value: after, removed: false, added: true },
  ];
  return parts.flatMap(({ value, added, removed }, index): DiffLine[] => {
    if (!added && !removed) return value.map((text) => ({ kind: 'same', text }));
    const other = parts[added ? index - 1 : index + 1];
    const counterparts = pair(value, other?.added || other?.removed ? other.value : []);
    const kind = added ? 'added' : 'removed';
    return value.map((text, line) => ({ kind, text, counterpart: counterparts[line] }));
  });
}

/**
 * The counterpart of each line of a block. Blocks of one size pair by position. A long line takes
 * the most similar one in any case, because without it a fold could hide the change.
 */
function pair(lines: readonly string[], others: readonly string[]): (string | undefined)[] {
  // A line that shares less than this with its counterpart shows the change in its start.
  const isLong = (text: string): boolean => text.length > LINE_LENGTH_MAX / 2;
  const longOthers = others.filter(isLong);
  let longIndex = -1;
  return lines.map((text, index) => {
    const opposite = lines.length === others.length ? others[index] : undefined;
    if (!isLong(text)) return opposite;
    longIndex++;
    const start = Math.max(0, longIndex - PAIRING_DISTANCE_MAX);
    const nearby = longOthers.slice(start, longIndex + PAIRING_DISTANCE_MAX + 1);
    const candidates = opposite === undefined ? nearby : [opposite, ...nearby];
    const shared = candidates.map((other) => {
      const { head, tail } = commonEnds(text, other);
      return head + tail;
    });
    return candidates[shared.indexOf(Math.max(...shared))];
  });
}

interface Ancestor {
  readonly indent: number;
  /** The ancestor's own line, and for a list item the lines that identify it. */
  readonly lines: DiffLine[];
  readonly isListItem: boolean;
}

/** The changed lines, their parent keys, and the `name` or `type` of the list items they are in. */
export function changedPaths(lines: readonly DiffLine[]): DiffLine[] {
  const before = lines.filter(({ kind }) => kind !== 'added');
  const after = lines.filter(({ kind }) => kind !== 'removed');
  const kept = new Set([before, after].flatMap(changedPathsOfSide));
  return lines.filter((line) => kept.has(line));
}

function changedPathsOfSide(lines: readonly DiffLine[]): DiffLine[] {
  const affected = new Set<Ancestor>();
  let path: Ancestor[] = [];
  for (const line of lines) {
    const indent = line.text.trim() === '' ? Infinity : line.text.search(/\S/);
    path = path.filter((ancestor) => ancestor.indent < indent);
    const parent = path.at(-1);
    const isItemField = parent?.isListItem === true && indent === parent.indent + 2;
    if (isItemField && /^ *(name|type|manager): /.test(line.text)) parent.lines.push(line);
    path.push({ indent, lines: [line], isListItem: line.text.startsWith('- ', indent) });
    if (line.kind !== 'same') for (const ancestor of path) affected.add(ancestor);
  }
  return [...affected].flatMap((ancestor) => ancestor.lines);
}
