/** The page's state in the URL fragment, such as `#/objects?resource=pods`. */
import type { ObjectRef, UiTarget } from '../../apiserver/control/inspection/contract';

const API_VIEWS = ['changes', 'objects', 'requests', 'cluster', 'findings'] as const;
const STORE_VIEWS = ['load', 'space', 'keys'] as const;
const VIEWS = [...API_VIEWS, ...STORE_VIEWS];

export type View = (typeof VIEWS)[number];

/** The views that a target has, in the order of the navigation bar. */
export function viewsOf({ hasApi, hasStore }: UiTarget): readonly View[] {
  return [...(hasApi ? API_VIEWS : (['cluster'] as const)), ...(hasStore ? STORE_VIEWS : [])];
}

/** The URL parameters. None reveals a Secret, so that no link or bookmark shows its values. */
const PARAMETERS = [
  'server',
  'resource',
  'namespace',
  'name',
  'labels',
  'leases',
  'bookkeeping',
  'findResource',
  'findNamespace',
  'findName',
  'atResource',
  'atNamespace',
  'atName',
  'tab',
  'container',
  'previous',
  'before',
  'from',
  'to',
  'search',
  'outcome',
  'prefix',
  'separator',
] as const;

/** The name of a URL parameter. */
export type Parameter = (typeof PARAMETERS)[number];

/** An absent parameter is the empty string. */
export type Route = { readonly view: View } & Readonly<Record<Parameter, string>>;

/** Ignores unknown views and parameters. */
export function parseRoute(hash: string): Route {
  const [, path, search] = /^#\/(\w+)\??(.*)$/.exec(hash) ?? [];
  const query = new URLSearchParams(search);
  const values = Object.fromEntries(PARAMETERS.map((name) => [name, query.get(name) ?? '']));
  const view = VIEWS.find((each) => each === path) ?? 'changes';
  return { view, ...(values as Record<Parameter, string>) };
}

/** Whether a fragment asks for a view. The link that `keelson ui` prints does not. */
export function namesView(hash: string): boolean {
  return hash.startsWith(`#/${parseRoute(hash).view}`);
}

/** The inverse of {@link parseRoute}. */
export function formatRoute({ view, ...parameters }: Partial<Route> & { view: View }): string {
  return `#/${view}${queryString(parameters)}`;
}

/** Includes the `?`. Omits empty and false values, and repeats a parameter for a list. */
export function queryString(parameters: object): string {
  const query = new URLSearchParams();
  for (const [name, values] of Object.entries(parameters)) {
    for (const value of [values].flat()) {
      if (value !== undefined && value !== '' && value !== false) query.append(name, String(value));
    }
  }
  return query.size === 0 ? '' : `?${query.toString()}`;
}

/** A link into the Objects view. */
export function objectHref(
  { resource, namespace, name }: Omit<ObjectRef, 'kind'>,
  more: Partial<Route> = {},
): string {
  return formatRoute({ ...more, view: 'objects', resource, namespace, name });
}

/** The revision in a parameter, if it holds one. */
export function parseRevision(text: string): number | undefined {
  return /^[1-9]\d{0,15}$/.test(text) ? Number(text) : undefined;
}
