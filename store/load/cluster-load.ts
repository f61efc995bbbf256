/** The load of a whole cluster as plain JSON data: what `keelson top --json` prints. */
import { escapeControls } from '../../base/encoding/escape-controls';
import { registryResourceOf } from '../registry-resource';
import { parentPrefix, showId } from './key-names';
import { parentClient, type LargeDelete, type LoadReport } from './load-monitor';
import { costOf, emptyRow, LoadTable, type LoadRow } from './load-table';

/** Rates are per second, over the last 10 to 15 seconds. */
export interface LoadRates {
  readonly requestsPerSecond: number;
  readonly bytesInPerSecond: number;
  /** Responses and watch events. */
  readonly bytesOutPerSecond: number;
  readonly keysScannedPerSecond: number;
  readonly rejectionsPerSecond: number;
  readonly slowPerSecond: number;
  /** Open now. */
  readonly watches: number;
  /** A reason such as `overload`, `permission` or `quota`; empty without rejections. */
  readonly lastRejection: string;
}

/** A member, with its total load if it has reported one. */
export type MemberLoad<Load = LoadRates> = { readonly name: string; readonly address: string } & (
  | ({ readonly state: 'ok' } & Load)
  | { readonly state: 'unreachable' | 'denied'; readonly reason: string }
);

/** All text is free of control characters. Rows are sorted, the heaviest or latest first. */
export interface ClusterLoad {
  readonly members: readonly MemberLoad[];
  /** `prefix` is where the client has most of its load. */
  readonly clients: readonly (LoadRates & Readonly<Record<'client' | 'user' | 'prefix', string>>)[];
  /** `resource` is Kubernetes' name for a prefix under `/registry`. */
  readonly prefixes: readonly (LoadRates & {
    readonly prefix: string;
    readonly resource?: string;
  })[];
  readonly deletes: readonly (Omit<LargeDelete, 'timeMs'> & Record<'time' | 'member', string>)[];
}

type ClientLoad = ClusterLoad['clients'][number];

const OTHERS = '(others)';

/** Sums the members' reports. */
export function mergeLoad(
  reports: readonly MemberLoad<LoadReport>[],
  showTime: (ms: number) => string,
): ClusterLoad {
  const clients = new LoadTable(parentClient);
  const prefixes = new LoadTable(parentPrefix);
  // A client may repeat a write on another member, which then reports the same revision.
  // So do two members that have each served a part of a namespace's deletion.
  const deletes = new Map<number, ClusterLoad['deletes'][number]>();
  const members = reports.map((report): MemberLoad => {
    const name = escapeControls(report.name);
    const address = escapeControls(report.address);
    if (report.state !== 'ok')
      return { name, address, state: report.state, reason: escapeControls(report.reason) };
    const total = new LoadTable();
    const seconds = report.windowMs / 1_000;
    const add = (table: LoadTable, key: string, row: LoadRow): void =>
      table.add(key, { ...row, watches: row.watches * seconds }, 1 / seconds);
    for (const row of report.clients) add(total, '', row);
    for (const row of report.clients) add(clients, row.name, row);
    for (const row of report.prefixes) add(prefixes, row.name, row);
    for (const { timeMs, ...each } of report.deletes) {
      const time = showTime(timeMs);
      deletes.set(each.revision, { time, member: name, ...each, user: escapeControls(each.user) });
    }
    return { name, address, state: 'ok', ...ratesOf(total.rows()[0] ?? emptyRow()) };
  });
  return {
    members,
    clients: clients.rows().map((row) => {
      const [client = OTHERS, user = ''] = row.name === '' ? [] : row.name.split(/\t(.*)/s);
      return { client, user: escapeControls(user), prefix: showId(row.prefix), ...ratesOf(row) };
    }),
    prefixes: prefixes.rows().map((row) => {
      const prefix = showId(row.name) || OTHERS;
      const resource = registryResourceOf(prefix)?.name;
      return { prefix, ...(resource !== undefined && { resource }), ...ratesOf(row) };
    }),
    deletes: [...deletes.values()].sort((a, b) => b.revision - a.revision),
  };
}

/**
 * The `count` heaviest rows of `clients`, which `order` has sorted. Connections that would be cut
 * off are summed by host and user: a client that connects for each request has only light ones.
 */
export function heaviestClients(
  clients: readonly ClientLoad[],
  count: number,
  order: (a: LoadRates, b: LoadRates) => number = (a, b) => costOf(rowOf(b)) - costOf(rowOf(a)),
): readonly ClientLoad[] {
  if (clients.length <= count) return clients;
  for (let kept = count; ; kept--) {
    const table = new LoadTable(parentClient);
    const own = clients.slice(0, kept);
    for (const each of clients) {
      const name = `${each.client}\t${each.user}`;
      const parent = own.includes(each) ? name : parentClient(name) || name;
      table.add(parent, rowOf(each, each.prefix));
    }
    const rows = table.rows().map((row): ClientLoad => {
      const [client = OTHERS, user = ''] = row.name === '' ? [] : row.name.split('\t');
      return { client, user, prefix: row.prefix, ...ratesOf(row) };
    });
    const shown = rows.sort(order).slice(0, count);
    const isShown = ({ client, user }: ClientLoad): boolean =>
      shown.some((each) => each.client === client && each.user === user);
    if (own.every(isShown)) return shown;
  }
}

function rowOf(rates: LoadRates, prefix = ''): LoadRow {
  return {
    name: '',
    prefix,
    requests: rates.requestsPerSecond,
    bytesIn: rates.bytesInPerSecond,
    bytesOut: rates.bytesOutPerSecond,
    keysScanned: rates.keysScannedPerSecond,
    rejections: rates.rejectionsPerSecond,
    slow: rates.slowPerSecond,
    watches: rates.watches,
    lastRejection: rates.lastRejection,
  };
}

function ratesOf(row: LoadRow): LoadRates {
  const rounded = (rate: number): number => Math.round(100 * rate) / 100;
  return {
    requestsPerSecond: rounded(row.requests),
    bytesInPerSecond: rounded(row.bytesIn),
    bytesOutPerSecond: rounded(row.bytesOut),
    keysScannedPerSecond: rounded(row.keysScanned),
    rejectionsPerSecond: rounded(row.rejections),
    slowPerSecond: rounded(row.slow),
    watches: Math.round(row.watches),
    lastRejection: row.lastRejection,
  };
}
