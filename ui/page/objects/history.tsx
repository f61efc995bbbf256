/** An object's revisions, and the diff between any two. */
import type { VNode } from 'preact';
import type { Change, ObjectHistory } from '../../../apiserver/control/inspection/contract';
import { formatDateTime, formatWriter } from '../../model/format';
import { selectedElsewhere, selectRevisions, type RevisionRange } from '../../model/revision-range';
import { formatRoute, parseRevision } from '../../model/route';
import { ChangeBadge } from '../components/change-badge';
import { Diff, Yaml } from '../components/code';
import { Empty, LoadState } from '../components/states';
import { useHeld, type Hold } from '../data/use-hold';
import { usePoll } from '../data/use-live';
import { updateRoute, type RouteProps } from '../data/use-route';
import { useCanonicalRoute } from './use-canonical-route';

const POLL_MS = 2000;
const PAGE_REVISIONS = 25;

interface HistoryProps extends RouteProps {
  readonly reveal: boolean;
}

/** Follows the newest change until a revision is selected or the diff is clicked. */
export function History({ route, reveal, hold }: HistoryProps & { hold: Hold }): VNode {
  const { resource, namespace, name } = route;
  const before = parseRevision(route.before);
  const query = { resource, namespace, name, before, limit: PAGE_REVISIONS };
  const live = useHeld(usePoll('history', query, POLL_MS), hold);
  useCanonicalRoute(route, live.value);
  if (live.value === undefined) return <LoadState live={live} />;
  const range = selectRevisions(live.value.items, route);
  const { newer, older } = selectedElsewhere(live.value, route);
  const rows: Row[] = [
    ...newer.map((revision) => ({ revision })),
    ...live.value.items.toReversed().map((change) => ({ revision: change.revision, change })),
    ...older.map((revision) => ({ revision })),
  ];
  return (
    <>
      <LoadState live={live} />
      {range === undefined ? (
        <Empty title="No revisions">The store retains nothing under this name.</Empty>
      ) : (
        <div class="revisions" onPointerMove={hold.onPointerMove}>
          <table aria-label="Revisions">
            <thead>
              <tr>
                <th>From</th>
                <th>To</th>
                <th>Revision</th>
                <th>Change</th>
                <th class="fill">By</th>
                <th class="wide-only">Time</th>
              </tr>
            </thead>
            <tbody>
              {rows.map((row) => (
                <RevisionRow key={row.revision} {...row} route={route} range={range} />
              ))}
            </tbody>
          </table>
        </div>
      )}
      <HistoryEnd route={route} history={live.value} />
      {range && <Comparison route={route} reveal={reveal} range={range} />}
    </>
  );
}

/** A selected revision of another page has a row without its change. */
interface Row {
  readonly revision: number;
  readonly change?: Change;
}

interface RevisionRowProps extends RouteProps, Row {
  readonly range: RevisionRange;
}

function RevisionRow({ route, revision, change, range }: RevisionRowProps): VNode {
  const select = (end: keyof RevisionRange): void => {
    const { from, to }: RevisionRange = { ...range, [end]: revision };
    updateRoute({ from: String(from), to: String(to) });
  };
  return (
    <tr class={revision > range.from && revision <= range.to ? 'selected' : ''}>
      {(['from', 'to'] as const).map((end) => (
        <td key={end}>
          <input
            type="radio"
            name={end}
            aria-label={`Compare ${end} ${revision}`}
            checked={range[end] === revision}
            onChange={() => select(end)}
          />
        </td>
      ))}
      <td>
        <a data-row href={formatRoute({ ...route, from: '', to: String(revision) })}>
          {revision}
        </a>
      </td>
      {change === undefined ? (
        <td class="muted" colSpan={3}>
          <a href={formatRoute({ ...route, before: String(revision + 1) })}>On another page</a>
        </td>
      ) : (
        <>
          <td>
            <ChangeBadge change={change} />
          </td>
          <td class="fill">{formatWriter(change) || '–'}</td>
          <td class="muted wide-only">{formatDateTime(change.timeMs)}</td>
        </>
      )}
    </tr>
  );
}

function HistoryEnd({ route, history }: RouteProps & { history: ObjectHistory }): VNode {
  const { next, compactRevision } = history;
  // Only a range stays selected, so that its ends can be on different pages.
  const to = route.from === '' ? '' : route.to;
  const pageHref = (before: string): string => formatRoute({ ...route, before, to });
  return (
    <p class="pager">
      {route.before !== '' && <a href={pageHref('')}>Newest revisions</a>}
      {next !== undefined && <a href={pageHref(String(next))}>Older revisions</a>}
      {next === undefined && compactRevision > 0 && (
        <span class="muted">Changes up to revision {compactRevision} were compacted.</span>
      )}
    </p>
  );
}

function Comparison({ route, reveal, range }: HistoryProps & { range: RevisionRange }): VNode {
  const { resource, namespace, name } = route;
  const live = usePoll('compare', { resource, namespace, name, reveal, ...range }, Infinity);
  const pair = live.value;
  const showsBookkeeping = route.bookkeeping !== '';
  const isOneState = range.from === range.to;
  const pin = (): void => updateRoute({ to: String(range.to) });
  return (
    <section class="comparison" onPointerDown={pin} onFocusIn={pin}>
      <h3>Revision {isOneState ? range.to : `${range.from} → ${range.to}`}</h3>
      <LoadState live={live} />
      {isOneState && pair?.object ? (
        <Yaml object={pair.object} showsBookkeeping={showsBookkeeping} />
      ) : (
        pair && <Diff pair={pair} showsBookkeeping={showsBookkeeping} />
      )}
    </section>
  );
}
