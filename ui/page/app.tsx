/** The frame of the page: navigation, connection state and the current view. */
import type { VNode } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { clusterProblem } from '../model/cluster-health';
import type { RouteError } from '../model/response';
import { formatRoute, viewsOf, type Route, type View } from '../model/route';
import { escapeBidiControls } from '../model/format';
import { ChangesView } from './changes/changes-view';
import { ClusterView } from './cluster/cluster-view';
import { Choice } from './components/controls';
import { usePoll } from './data/use-live';
import { useRoute, type RouteProps } from './data/use-route';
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
  const target = usePoll('session', {}, 10_000).value;
  const { url, servers = [] } = target ?? {};
  const views = target ? viewsOf(target) : [];
  const asked = useRoute();
  const route = views.includes(asked.view) ? asked : { ...asked, view: views[0] ?? 'cluster' };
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
        {problem && <span class="badge bad">{problem}</span>}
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
        {route.view === 'changes' && <ChangesView route={route} />}
        {route.view === 'objects' && <ObjectsView route={route} />}
        {route.view === 'requests' && <RequestsView route={route} />}
        {route.view === 'cluster' && <ClusterView cluster={cluster} />}
        {route.view === 'findings' && <FindingsView findings={findings} />}
        {route.view === 'load' && <LoadView />}
        <SpaceView route={route} />
        {route.view === 'keys' && <KeysView route={route} />}
      </main>
    </>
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
