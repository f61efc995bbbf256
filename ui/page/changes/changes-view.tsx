/** The live stream of writes. */
import type { VNode } from 'preact';
import { ChangeReader, changesQuery, type ChangeLog } from '../../model/change-log';
import { BookkeepingToggle, Filter, Toggle } from '../components/controls';
import { FeedPane, PauseControl } from '../components/feed-pane';
import { Empty, LoadState } from '../components/states';
import { stream } from '../data/api';
import { useHeld, useHold } from '../data/use-hold';
import { useLive, usePoll, type Source } from '../data/use-live';
import type { RouteProps } from '../data/use-route';
import { ChangeRow, GapRow } from './change-row';

const RECONNECT_MS = 500;
const SUGGESTIONS_POLL_MS = 30_000;

export function ChangesView({ route }: RouteProps): VNode {
  const query = changesQuery(route);
  const key = JSON.stringify(query);
  const follow: Source<ChangeLog> = async function* ({ value }, signal) {
    const reader = new ChangeReader(value);
    for await (const chunk of stream('changes', { ...query, after: value?.revision }, signal)) {
      const log = reader.read(chunk);
      if (log !== undefined) yield log;
    }
  };
  const live = useLive(key, RECONNECT_MS, follow, { keptAs: 'changes' });
  const hold = useHold(key, 'changes');
  const shown = useHeld(live, hold, 'shown changes').value;
  const empty = <Empty title="No changes yet">Matching writes appear here as they happen.</Empty>;
  return (
    <>
      <div class="toolbar">
        <ChangeFilters route={route} />
        <BookkeepingToggle route={route} />
        <PauseControl hold={hold} latest={live.value} shown={shown} />
      </div>
      <LoadState live={live} />
      {shown && (
        <FeedPane feed={shown.feed} hold={hold} empty={empty}>
          {(entries) =>
            entries.map(({ key, item }) =>
              item.type === 'SKIPPED' ? (
                <GapRow key={key} gap={item} />
              ) : (
                <ChangeRow key={key} change={item} showsBookkeeping={route.bookkeeping !== ''} />
              ),
            )
          }
        </FeedPane>
      )}
    </>
  );
}

function ChangeFilters({ route }: RouteProps): VNode {
  const resources = usePoll('tree', { limit: 1000 }, SUGGESTIONS_POLL_MS).value?.items;
  const namespaces = usePoll('tree', { resource: 'namespaces' }, SUGGESTIONS_POLL_MS).value?.items;
  return (
    <>
      <Filter
        route={route}
        name="resource"
        label="Kinds"

        suggestions={resources?.map(({ resource }) => resource)}
      />
      <Filter
        route={route}
        name="namespace"
        label="Namespace"
        suggestions={namespaces?.map(({ name }) => name)}
      />
      <Filter route={route} name="labels" label="Label selector" />
      <Toggle route={route} name="leases" label="Leases" hint="Include Lease renewals" />
    </>
  );
}
