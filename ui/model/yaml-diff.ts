/** A line diff of YAML whose context is the path to each change, not the neighbouring lines. */
import { diffArrays, diffWordsWithSpace } from 'diff';

export interface DiffLine {
  readonly kind: 'same' | 'added' | 'removed';
  readonly text: string;
  /** The line that it replaces, or that replaces it. */
  readonly counterpart?: string | undefined;
}

/** A part of a line. */
export interface Span {
  readonly text: string;
  readonly isChanged: boolean;
}

/** A minimal diff takes quadratic time. Beyond this many edits, all is shown as replaced. */
const LINE_EDITS_MAX = 1000;
const WORD_EDITS_MAX = 20;

/** All lines of both sides. */
export function diffYaml(before: string[], after: string[]): DiffLine[] {
  const parts = diffArrays(before, after, { maxEditLength: LINE_EDITS_MAX }) ?? [
    { value: before, removed: true, added: false },
    { value: after, removed: false, added: true },
  ];
  return parts.flatMap(({ value, added, removed }, index): DiffLine[] => {
    if (!added && !removed) return value.map((text) => ({ kind: 'same', text }));
    const other = parts[added ? index - 1 : index + 1];
    const isPaired = other?.value.length === value.length && (other.added || other.removed);
    return value.map((text, line) => ({
      kind: added ? 'added' : 'removed',
      text,
      counterpart: isPaired ? other.value[line] : undefined,
    }));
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

/** Splits a line by the words in which it differs from its counterpart. */
export function changedWords({ text, counterpart }: DiffLine): Span[] {
  const whole = [{ text, isChanged: false }];
  if (counterpart === undefined) return whole;
  const parts = diffWordsWithSpace(counterpart, text, { maxEditLength: WORD_EDITS_MAX });
  if (parts === undefined) return whole;
  return parts
    .filter(({ removed }) => !removed)
    .map(({ value, added }) => ({ text: value, isChanged: added }));
}
