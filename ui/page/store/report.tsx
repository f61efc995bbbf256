/** The tables of the store's views. */
import type { VNode } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import type { Cell, StoreReport } from '../../../apiserver/control/inspection/contract';
import { formatBytes } from '../../../base/encoding/format-bytes';
import { formatCount, plural, segmentsOf } from '../../model/format';
import { formatRoute } from '../../model/route';
import { Lines } from '../components/code';
import { LoadState } from '../components/states';
import { useKept } from '../data/use-kept';
import { useRequest, type Live } from '../data/use-live';
import { restoreRowFocus } from '../shortcuts';

interface ReportProps {
  readonly live: Live<StoreReport>;
  /** The rows of each table that are shown at first. */
  readonly limit?: number;
  /** For the links to the usage of a prefix. */
  readonly separator?: string;
}

type TableProps = ReportProps & { title: string; rows: StoreReport['tables'][string] };

/** Leaves out empty tables and columns. */
export function Report(props: ReportProps): VNode {
  const { value, error } = props.live;
  const tables = Object.entries(value?.tables ?? {}).filter(([, rows]) => rows.length > 0);
  useLayoutEffect(() => {
    if (value !== undefined) restoreRowFocus();
  }, [value]);
  return (
    <>
      <LoadState live={props.live} />
      {value?.warnings.map((text) => (
        <p class="notice warn">{text}</p>
      ))}
      <div class={`sections report ${error ? 'stale' : ''}`}>
        <p class="muted">{value?.summary}</p>
        {tables.map(([title, rows]) => (
          <Table key={title} {...props} title={title} rows={rows} />
        ))}
      </div>
    </>
  );
}

function Table({ title, rows, limit = 10, separator = '/' }: TableProps): VNode {
  const [isWhole, setWhole] = useKept(`whole ${title}`, false);
  const columns = Object.keys(rows[0] ?? {}).flatMap((name) => {
    const cell = rows.find((row) => (row[name] ?? '') !== '')?.[name];
    const isNumber = typeof cell === 'object' ? 'bytes' in cell : typeof cell === 'number';
    return cell === undefined ? [] : { name, style: isNumber ? 'number' : 'wraps' };
  });
  return (
    <section>
      <h2>{title}</h2>
      <table class="stacks" aria-label={title}>
        <thead>
          <tr>
            {columns.map(({ name, style }) => (
              <th class={style}>{name}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.slice(0, isWhole ? Infinity : limit).map((row) => (
            <tr data-row tabIndex={-1}>
              {columns.map(({ name, style }) => (
                <td class={style} data-label={name}>
                  {content(row[name] ?? '', separator)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      {!isWhole && rows.length > limit && (
        <button class="link" onClick={() => setWhole(true)}>
          {plural(rows.length - limit, 'more row')}
        </button>
      )}
    </section>
  );
}

function content(cell: Cell, separator: string): VNode | string {
  if (typeof cell === 'string') return cell && <bdi title={cell}>{breakable(cell)}</bdi>;
  if (typeof cell === 'number') return formatCount(cell < 10 ? cell : Math.round(cell));
  if ('bytes' in cell) return formatBytes(Math.round(cell.bytes));
  if ('key' in cell)
    return (
      <a href={formatRoute({ view: 'keys', name: cell.key })} title={cell.key}>
        {breakable(cell.key)}
      </a>
    );
  if ('value' in cell) return <Value key={JSON.stringify(cell)} {...cell} />;
  return (
    <a href={formatRoute({ view: 'space', prefix: cell.prefix, separator })} title={cell.prefix}>
      {breakable(cell.prefix)}
    </a>
  );
}

/** Lets a key or an address wrap after a separator, rather than within a segment. */
function breakable(text: string): (VNode | string)[] {
  return segmentsOf(text).flatMap((segment) => [segment, <wbr />]);
}

/** Any value may be a secret, so only a click fetches it. Must be keyed by key and revision. */
function Value({ value }: Extract<Cell, { value: object }>): VNode {
  const [isShown, setShown] = useState(false);
  const live = useRequest('store/value', isShown ? value : undefined);
  const lines = live.value?.lines.map((text) => ({ kind: 'same', text }) as const);
  return (
    <>
      <button class="link" onClick={() => setShown(!isShown)}>
        {isShown ? 'Hide value' : 'Reveal value'}
      </button>
      {live.error && <LoadState live={live} />}
      {lines && (
        <div class="code yaml">
          <Lines lines={lines} initialLimit={24} />
        </div>
      )}
    </>
  );
}
