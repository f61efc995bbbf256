/** The table of a custom resource (K36): its name, then the columns its definition has. */
import { canonicalJson } from '../../machinery/json';
import type { Json } from '../../machinery/object';
import { OBJECT_TEXT_MAX } from '../../machinery/size-budget';
import {
  AGE_DESCRIPTION,
  NAME_DESCRIPTION,
  type TableCells,
  type TableColumn,
  type TablePrinter,
} from '../../machinery/table';
import { humanDuration, parseTime } from '../../machinery/time';
import { escapeLikeGo } from '../../schema';
import type { PrinterColumn } from './definition';
import { goNumberOf, parseJsonPath, type JsonPath } from './json-path';
import { PathBudget } from './path-budget';

const nameColumn: TableColumn = {
  name: 'Name',
  type: 'string',
  format: 'name',
  description: NAME_DESCRIPTION,
  priority: 0,
};

/** The default column of a CRD that declares none. */
const ageColumn: PrinterColumn = {
  name: 'Age',
  type: 'date',
  format: '',
  description: AGE_DESCRIPTION,
  priority: 0,
  jsonPath: '.metadata.creationTimestamp',
};

/** The printer of a version; columns from the first unreadable path on are left out, as in k8s. */
export function customPrinter(columns: readonly PrinterColumn[]): TablePrinter {
  const readable: { readonly column: PrinterColumn; readonly path: JsonPath }[] = [];
  for (const column of columns.length === 0 ? [ageColumn] : columns) {
    const path = parseJsonPath(column.jsonPath);
    if (path === undefined) break;
    readable.push({ column, path });
  }
  return {
    columns: [nameColumn, ...readable.map(({ column }) => tableColumn(column))],
    cells(object, nowMs): TableCells {
      const budget = new PathBudget();
      // Thousands of columns can each show the whole object.
      let length = 0;
      const cells = readable.map(({ column, path }) => {
        if (length > OBJECT_TEXT_MAX) return null;
        const cell = cellOf(column.type, path(object, budget)[0], nowMs);
        if (typeof cell === 'string') length += cell.length;
        return cell;
      });
      return [object.metadata.name ?? '', ...cells];
    },
  };
}

function tableColumn({ jsonPath, ...column }: PrinterColumn): TableColumn {
  const usual = `Custom resource definition column (in JSONPath format): ${jsonPath}`;
  const description = column.description === '' ? usual : column.description;
  return { ...column, type: column.type as TableColumn['type'], description };
}

/** A value that is not of the column's type gives an empty cell. */
function cellOf(type: string, value: Json | undefined, nowMs: number): TableCells[number] {
  if (value === undefined) return null;
  const number = goNumberOf(value);
  switch (type) {
    case 'integer':
      return number === undefined ? null : Math.trunc(Number(number));
    case 'number':
      return number === undefined ? null : Number(number);
    case 'boolean':
      return typeof value === 'boolean' ? value : null;
    case 'date':
      return typeof value === 'string' ? ageOf(value, nowMs) : null;
    default:
      return number === undefined ? textOf(value) : numberText(number);
  }
}

function textOf(value: Json): string {
  if (value === null) return '<no value>';
  return typeof value === 'string' ? value : escapeLikeGo(canonicalJson(value));
}

/** As Go's `%v`, whose exponent has at least two digits. */
function numberText(number: bigint | number): string {
  if (typeof number === 'bigint' || number === 0) return String(number);
  const isPlain = Math.abs(number) >= 1e-4 && Math.abs(number) < 1e6;
  return isPlain ? String(number) : number.toExponential().replace(/(?<=e.)(?=\d$)/, '0');
}

function ageOf(time: string, nowMs: number): string {
  if (time === '') return '<unknown>';
  const at = parseTime(time);
  return at === undefined ? '<invalid>' : humanDuration(nowMs - at);
}
