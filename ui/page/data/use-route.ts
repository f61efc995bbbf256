/** Connects the route to the address bar. */
import { useLayoutEffect, useState } from 'preact/hooks';
import { formatRoute, parseRoute, type Route } from '../../model/route';

/** The props of a component that needs only the URL. */
export interface RouteProps {
  readonly route: Route;
}

/** The current route. */
export function useRoute(): Route {
  const [route, setRoute] = useState(() => parseRoute(location.hash));
  useLayoutEffect(() => {
    const update = (): void => setRoute(parseRoute(location.hash));
    addEventListener('hashchange', update);
    return () => removeEventListener('hashchange', update);
  }, []);
  return route;
}

/** Goes to a route as a link does, so that Back returns. */
export function navigate(route: Route): void {
  const hash = formatRoute(route);
  if (hash !== formatRoute(parseRoute(location.hash))) history.pushState(null, '', hash);
  dispatchEvent(new HashChangeEvent('hashchange'));
}

/** Changes parameters without adding a step to the browser's history. */
export function updateRoute(changes: Partial<Route>): void {
  history.replaceState(
    history.state,
    '',
    formatRoute({ ...parseRoute(location.hash), ...changes }),
  );
  dispatchEvent(new HashChangeEvent('hashchange'));
}
