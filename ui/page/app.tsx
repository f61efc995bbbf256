/** The frame of the page: navigation, connection state and the current view. */
import type { VNode } from 'preact';
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import type { UiTarget } from '../../apiserver/control/inspection/contract';
import { clusterProblem } from '../model/cluster-health';
import type { RouteError } from '../model/response';
import { formatRoute, namesView, viewsOf, type Route, type View } from '../model/route';
import { escapeBidiControls } from '../model/format';
import { ChangesView } from './changes/changes-view';
import { ClusterView } from './cluster/cluster-view';
import { Choice } from './components/controls';
import { Empty, LoadState } from './components/states';
import { usePoll } from './data/use-live';
import { updateRoute, useRoute, type RouteProps } from './data/use-route';
import { FindingCounts, FindingsView } from './findings/findings-view';
import { useFindings } from './findings/use-findings';
import { ObjectsView } from './objects/objects-view';
import { RequestsView } from './requests/requests-view';
import { ShortcutHelp } from './shortcuts';
import { KeysView, LoadView, SpaceView } from './store/store-views';

const TITLES: Readonly<Record<View, string>> = {
  changes: 'Changes',
  objects: 'Objects',
  requests: 'Requests',
  cluster: 'Cluster',
  findings: 'Findings',
  load: 'Load',
  space: 'Space',
  keys: 'Keys',
};

/** The whole page. */
export function App(): VNode {
  const session = usePoll('session', {}, 2000);
  const target = session.value;
  const { url, servers = [] } = target ?? {};
  const views = target ? viewsOf(target) : [];
  const route = useRouteOn(target);
  const view = views.includes(route.view) ? route.view : undefined;
  // Always polled: it is the heartbeat, and the server notices elections only when asked.
  const cluster = usePoll('cluster', { server: route.server }, 1000, { runsHidden: true });
  const findings = useFindings(route.server);
  const problem = clusterProblem(cluster.value?.members ?? []);
  const isPerServer = ['requests', 'cluster', 'findings'].includes(route.view);
  const connection = cluster.error ? 'Disconnected' : cluster.value ? 'Connected' : 'Connecting';
  useEffect(() => {
    document.title = `${escapeBidiControls(route.name) || TITLES[route.view]} · keelson`;
  }, [route.name, route.view]);

  return (
    <>
      <header>
        <h1>keelson</h1>
        {target && (
          <Navigation route={route} views={views} counts={<FindingCounts findings={findings} />} />
        )}
        {problem && <span class={`badge ${problem.tone}`}>{problem.text}</span>}
        <span class="spacer" />
        {isPerServer && servers.length > 0 && (
          <Choice
            route={route}
            name="server"
            label="API server"
            options={servers.map((name, index) => [index === 0 ? '' : name, name])}
          />
        )}
        <span class="muted server-url">{url}</span>
        <span role="status" class={`connection ${connection.toLowerCase()}`} title={connection}>
          <span class="wide-only">{connection}</span>
        </span>
        <ShortcutHelp />
      </header>
      {cluster.error && (
        <p role="alert" class="notice bad">
          {explainDisconnect(cluster.error)}
        </p>
      )}
      <main>
        {target && view === undefined && <MissingView view={route.view} target={target} />}
        {!target && <LoadState live={session} />}
        {view === 'changes' && <ChangesView route={route} />}
        {view === 'objects' && <ObjectsView route={route} />}
        {view === 'requests' && <RequestsView route={route} />}
        {view === 'cluster' && <ClusterView cluster={cluster} />}
        {view === 'findings' && <FindingsView findings={findings} />}
        {view === 'load' && <LoadView />}
        {target?.hasStore && <SpaceView route={route} />}
        {view === 'keys' && <KeysView route={route} />}
      </main>
    </>
  );
}

/** Fills in the target's first view, and drops an API server that it no longer has. */
function useRouteOn(target: UiTarget | undefined): Route {
  const asked = useRoute();
  const [first = asked.view] = target ? viewsOf(target) : [];
  const lacksView = target !== undefined && !namesView(location.hash);
  const view = lacksView ? first : asked.view;
  const server = target?.servers.includes(asked.server) === false ? '' : asked.server;
  // After the next paint, the user may have gone elsewhere, and this would take that step back.
  useLayoutEffect(() => {
    if (lacksView) updateRoute({ view });
    else if (server !== asked.server) updateRoute({ server });
  });
  return { ...asked, view, server };
}

function MissingView({ view, target }: { view: View; target: UiTarget }): VNode {
  return (
    <Empty title={`There is no ${TITLES[view]} view here`}>
      {target.hasApi
        ? 'This page does not read the store. Run keelson ui with --data-dir or --endpoints.'
        : 'This page reads a store without an API server.'}
    </Empty>
  );
}

/** Each link returns to its view as it was left. */
function Navigation({
  route,
  views,
  counts,
}: RouteProps & { views: readonly View[]; counts: VNode }): VNode {
  const visited = useRef(new Map<View, Route>()).current;
  visited.set(route.view, route);
  return (
    <nav aria-label="Views">
      {views.map((view, index) => (
        <a
          key={view}
          href={formatRoute(visited.get(view) ?? { view })}
          aria-current={view === route.view}
          aria-keyshortcuts={String(index + 1)}
        >
          {TITLES[view]}
          {view === 'findings' && counts}
        </a>
      ))}
    </nav>
  );
}

function explainDisconnect({ code, message }: RouteError): string {
  if (code === 401) return 'This page has no valid token. Open the link that keelson ui printed.';
  if (code === 0) return 'Reconnecting… Check that keelson ui or your test is still running.';
  return `Reconnecting… ${message}`;
}
