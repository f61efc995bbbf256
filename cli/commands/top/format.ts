/** The tables of `keelson top`. */
import { renderTable } from '../../../base/table';
import {
  heaviestClients,
  type ClusterLoad,
  type LoadRates,
} from '../../../store/load/cluster-load';

const COLUMNS = {
  requests: 'requestsPerSecond',
  in: 'bytesInPerSecond',
  out: 'bytesOutPerSecond',
  scanned: 'keysScannedPerSecond',
  watches: 'watches',
  slow: 'slowPerSecond',
  rejected: 'rejectionsPerSecond',
} as const;
const HEADER = ['REQ/S', 'IN/S', 'OUT/S', 'SCANNED/S', 'WATCHES', 'SLOW/S', 'REJECTED/S'];
const SHORT = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });
const ROWS = 10;
/** Headers, blank lines and the cursor's. */
const FIXED_LINES = 8;

/** A value of `--sort`. */
export type SortColumn = keyof typeof COLUMNS;

/** Sorts clients and prefixes by a column, if one is given. */
export function sortLoad(load: ClusterLoad, column?: SortColumn): ClusterLoad {
  if (column === undefined) return load;
  const order = orderBy(column);
  return {
    ...load,
    clients: load.clients.toSorted(order),
    prefixes: load.prefixes.toSorted(order),
  };
}

/** Shows as many rows as fit a terminal of `height` lines. `load` is sorted by `column`. */
export function formatLoad(load: ClusterLoad, height?: number, column?: SortColumn): string {
  const room = height === undefined ? Infinity : height - FIXED_LINES - load.members.length;
  const deletes = load.deletes.slice(0, Math.max(1, room / 4));
  const rows = height === undefined ? ROWS : Math.max(1, (room - deletes.length) / 2);
  const clients = heaviestClients(load.clients, Math.floor(rows), column && orderBy(column));
  const members = table(
    ['MEMBER', 'ADDRESS', ...HEADER],
    load.members.flatMap((it) => (it.state === 'ok' ? [[it.name, it.address, ...cells(it)]] : [])),
  );
  const missing = load.members.map((it) =>
    it.state === 'ok' ? '' : `${it.name || '-'}  ${it.address}  ${it.state}: ${it.reason}\n`,
  );
  const tables = [
    members + missing.join(''),
    table(
      ['CLIENT', 'USER', ...HEADER, 'MOSTLY'],
      clients.map((it) => [it.client, cut(it.user), ...cells(it), it.prefix]),
    ),
    table(
      ['PREFIX', ...HEADER, ...(load.prefixes.some((it) => it.resource) ? ['RESOURCE'] : [])],
      load.prefixes.slice(0, rows).map((it) => [cut(it.prefix), ...cells(it), it.resource ?? ' ']),
    ),
    table(
      ['DELETED AT', 'CLIENT', 'USER', 'KEYS', 'REVISION', 'RANGE'],
      deletes.map((it) => [
        `${it.time.slice(0, 19)}Z`,
        it.client,
        cut(it.user),
        `${it.keys}`,
        `${it.revision}`,
        it.range,
      ]),
    ),
  ];
  return tables.filter(Boolean).join('\n').trimEnd();
}

function orderBy(column: SortColumn): (a: LoadRates, b: LoadRates) => number {
  return (a, b) => b[COLUMNS[column]] - a[COLUMNS[column]];
}

function table(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const filled = rows.map((row) => row.map((cell) => cell || '-'));
  return rows.length === 0 ? '' : renderTable([header, ...filled]);
}

function cells(rates: LoadRates): readonly string[] {
  return Object.values(COLUMNS).map((field) => {
    const number = SHORT.format(rates[field]).replace('B', 'G');
    if (field === 'rejectionsPerSecond') return `${number} ${rates.lastRejection}`.trimEnd();
    return field.startsWith('bytes') ? `${number}B` : number;
  });
}

function cut(text: string): string {
  return text.length > 50 ? `${text.slice(0, 47)}...` : text;
}
