/** The request log and the open watches of one API server. */
import type { VNode } from 'preact';
import { formatCount } from '../../model/format';
import {
  appendRequests,
  FAILURE_LABELS,
  selectWatches,
  type RequestLog,
} from '../../model/request-log';
import type { Route } from '../../model/route';
import { Choice, Filter, Tab } from '../components/controls';
import { FeedPane, PauseControl } from '../components/feed-pane';
import { Empty, LoadState } from '../components/states';
import { get } from '../data/api';
import { useHeld, useHold } from '../data/use-hold';
import { useLive, usePoll, type Live, type Source } from '../data/use-live';
import type { RouteProps } from '../data/use-route';
import { RequestTable } from './request-table';
import { WatchTable } from './watch-table';

const POLL_MS = 1000;
const OUTCOMES = Object.entries({ '': 'All outcomes', failed: 'All failures', ...FAILURE_LABELS });

export function RequestsView({ route }: RouteProps): VNode {
  const hold = useHold(JSON.stringify(route), 'requests');
  const requests = useRequests(route);
  const shown = useHeld(requests, hold, 'shown requests').value;
  const watches = useHeld(usePoll('watches', { server: route.server }, POLL_MS), hold);
  const matching = selectWatches(watches.value?.items ?? [], route.search);
  const behind = matching.filter(({ caughtUp }) => !caughtUp).length;
  const showsWatches = route.tab === 'watches';
  const empty = (
    <Empty title="No matching requests">Those of keelson’s own controllers are not logged.</Empty>
  );
  return (
    <>
      <div class="toolbar">
        <nav class="tabs" aria-label="Traffic">
          <Tab route={showsWatches ? route : { ...route, tab: '' }} tab="" shortcut="r">
            Log
          </Tab>
          <Tab route={route} tab="watches" shortcut="w">
            Watches <span class="muted">{watches.value && formatCount(matching.length)}</span>{' '}
            {behind > 0 && <span class="badge warn">{formatCount(behind)} behind</span>}
          </Tab>
        </nav>
        <Filter
          route={route}
          name="search"
          label="Search"
          placeholder="Search: operator 409 -leases"
        />
        {!showsWatches && (
          <Choice route={route} name="outcome" label="Outcome" options={OUTCOMES} />
        )}
        <PauseControl
          hold={hold}
          latest={showsWatches ? undefined : requests.value}
          shown={shown}
        />
      </div>
      <LoadState live={showsWatches ? watches : requests} />
      {showsWatches && watches.value && <WatchTable watches={matching} />}
      {!showsWatches && shown && (
        <FeedPane feed={shown.feed} hold={hold} empty={empty}>
          {(entries) => <RequestTable entries={entries} />}
        </FeedPane>
      )}
    </>
  );
}

function useRequests({ server, search, outcome }: Route): Live<RequestLog> {
  const key = JSON.stringify([server, search, outcome]);
  const poll: Source<RequestLog> = async function* ({ value }, signal) {
    const page = await get('requests', { server, after: value?.cursor }, signal);
    const filter = { search, outcome };
    if (value === undefined || value.log === page.log) yield appendRequests(value, page, filter);
    // A restart or a load balancer has led to another process, where the cursor has no meaning.
    else yield appendRequests(undefined, await get('requests', { server }, signal), filter);
  };
  return useLive(key, POLL_MS, poll, { keptAs: 'requests' });
}
