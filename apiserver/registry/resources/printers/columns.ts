/** Helpers that the printers share: columns, ages, joined lists, label selectors. */
import type { Accessor } from '../../../machinery/field-names';
import { isJsonObject } from '../../../machinery/json';
import type { Json, KubernetesObject } from '../../../machinery/object';
import {
  AGE_DESCRIPTION,
  NAME_DESCRIPTION,
  type TableCells,
  type TableColumn,
  type TablePrinter,
} from '../../../machinery/table';
import { humanDuration, parseTime } from '../../../machinery/time';
import { listAt, objectAt, textAt, valueAt } from '../fields';

/** The cell for an unset value. */
export const none = '<none>';
/** The cell for an unknown time. */
export const unknown = '<unknown>';
/** The cell for an absent optional field. */
export const unset = '<unset>';

/** One column; `wide` ones show with `-o wide` only. */
export function column(
  name: string,
  type: TableColumn['type'] = 'string',
  options: { readonly wide?: boolean; readonly format?: string } = {},
): TableColumn {
  const priority = options.wide === true ? 1 : 0;
  return { name, type, format: options.format ?? '', description: descriptionOf(name), priority };
}

/** A wide column of text. */
export function wide(name: string): TableColumn {
  return column(name, 'string', { wide: true });
}

function descriptionOf(name: string): string {
  if (name === 'Name') return NAME_DESCRIPTION;
  if (name === 'Age') return AGE_DESCRIPTION;
  return `${name} of the object.`;
}

/** The first column of every table. */
export const nameColumn = column('Name', 'string', { format: 'name' });
/** The column that the server renders: `5m`. */
export const ageColumn = column('Age');

/** Builds a printer from the columns between Name and Age, and a function for their cells. */
export function printer(
  columns: readonly TableColumn[],
  cells: (object: KubernetesObject, nowMs: number) => TableCells,
  wideColumns: readonly TableColumn[] = [],
  wideCells: (object: KubernetesObject, nowMs: number) => TableCells = () => [],
): TablePrinter {
  return {
    columns: [nameColumn, ...columns, ageColumn, ...wideColumns],
    cells: (object, nowMs) => [
      object.metadata.name ?? '',
      ...cells(object, nowMs),
      ageOf(object, nowMs),
      ...wideCells(object, nowMs),
    ],
  };
}

/** Name and Age. */
export const ageOnly = printer([], () => []);

/** An object's age, such as `5m`. */
export function ageOf(object: KubernetesObject, nowMs: number): string {
  return since(object.metadata.creationTimestamp ?? undefined, nowMs);
}

/** The time elapsed since a timestamp, or `<unknown>`. */
export function since(time: Json | undefined, nowMs: number): string {
  const at = typeof time === 'string' ? parseTime(time) : undefined;
  return at === undefined ? unknown : humanDuration(nowMs - at);
}

/** The duration between two timestamps, or `<unknown>`. */
export function between(start: string, end: string): string {
  const from = parseTime(start);
  const to = parseTime(end);
  return from === undefined || to === undefined ? unknown : humanDuration(to - from);
}

/** `a,b`, or `<none>`. */
export function joined(items: readonly string[]): string {
  return items.length === 0 ? none : items.join(',');
}

/** Lists the first three items and counts the rest. */
export function atMostThree(texts: readonly string[], ifNone: string): string {
  if (texts.length === 0) return ifNone;
  const shown = texts.slice(0, 3).join(',');
  return texts.length > 3 ? `${shown} + ${String(texts.length - 3)} more...` : shown;
}

/** Labels as `kubectl` shows a selector of them: `a=b,c=d`. */
export function labelsText(labels: Json | undefined): string {
  if (!isJsonObject(labels)) return none;
  const parts = Object.entries(labels).map(([key, value]) => `${key}=${scalarText(value)}`);
  return joined(parts.sort());
}

/** A LabelSelector in one line (k8s: metav1.FormatLabelSelector). */
export function selectorText(selector: Json | undefined): string {
  if (selector === undefined || selector === null) return none;
  const labels = Object.entries(objectAt(selector, 'matchLabels')).map(
    ([key, value]) => [key, `${key}=${scalarText(value)}`] as const,
  );
  const terms = listAt(selector, 'matchExpressions').map((term) => {
    const key = textAt(term, 'key');
    return [key, expressionText(key, term)] as const;
  });
  const parts = [...labels, ...terms].sort(([a], [b]) => (a < b ? -1 : 1));
  return joined(parts.map(([, text]) => text));
}

function expressionText(key: string, term: Json): string {
  const values = listAt(term, 'values').map(scalarText).sort().join(',');
  switch (textAt(term, 'operator')) {
    case 'In':
      return `${key} in (${values})`;
    case 'NotIn':
      return `${key} notin (${values})`;
    case 'DoesNotExist':
      return `!${key}`;
    default:
      return key;
  }
}

/** A scalar as text; empty for anything else. */
export function scalarText(value: Json | undefined): string {
  if (typeof value === 'string') return value;
  return typeof value === 'number' || typeof value === 'boolean' ? String(value) : '';
}

/** Names and images of the containers of a pod template. */
export const containerCells: Accessor<readonly string[]> = (
  object: Json | undefined,
  ...path: readonly string[]
) => {
  const containers = listAt(object, ...path, 'containers');
  const texts = (field: string): string =>
    containers.map((container) => textAt(container, field)).join(',');
  return [texts('name'), texts('image')];
};

/** The number at a path, or 0 if it is absent. */
export const countAt: Accessor<number> = (object: Json | undefined, ...path: readonly string[]) => {
  const value = valueAt(object, ...path);
  return typeof value === 'number' ? value : 0;
};
