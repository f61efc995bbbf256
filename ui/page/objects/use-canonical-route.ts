/** A link may name an object as kubectl does, but the tree and the panel compare full names. */
import { useLayoutEffect } from 'preact/hooks';
import type { ObjectRef } from '../../../apiserver/control/inspection/contract';
import type { Route } from '../../model/route';
import { updateRoute } from '../data/use-route';

/** Replaces the route's resource and namespace by those that the server has resolved them to. */
export function useCanonicalRoute(route: Route, resolved: ObjectRef | undefined): void {
  const { resource, namespace } = resolved ?? route;
  useLayoutEffect(() => {
    if (resource !== route.resource || namespace !== route.namespace) {
      updateRoute({ resource, namespace });
    }
  }, [resource, namespace]);
}
