/** Relates the nodes of the key tree to the route. */
import type { TreeNode } from '../../apiserver/control/inspection/contract';
import type { Route } from './route';

/** The parameters of each level: its selected child, its filter, and a child on its page. */
export const LEVELS = {
  resource: { selected: 'resource', filter: 'findResource', page: 'atResource' },
  namespace: { selected: 'namespace', filter: 'findNamespace', page: 'atNamespace' },
  object: { selected: 'name', filter: 'findName', page: 'atName' },
} as const;

/** The node's own segment of the path. */
export function labelOf({ resource, namespace, name }: TreeNode): string {
  return name || namespace || resource;
}

/** Whether the route selects the node or something below it. */
export function isOnPath(node: TreeNode, route: Route): boolean {
  const segments = ['resource', 'namespace', 'name'] as const;
  return segments.every((segment) => node[segment] === '' || node[segment] === route[segment]);
}

/** Selects an object, or opens or closes a branch. State that was below the node is dropped. */
export function routeAfterClick(node: TreeNode, route: Route): Route {
  const { type, resource, namespace, name } = node;
  const cleared = { before: '', from: '', to: '', atResource: '', atNamespace: '', atName: '' };
  const selected = { ...route, resource, namespace, name, ...cleared };
  if (type === 'object') return selected;
  const findNamespace = type === 'resource' ? '' : route.findNamespace;
  const opened = { ...selected, findNamespace, findName: '' };
  if (!isOnPath(node, route)) return opened;
  // Without a selection, the level would return to its first page.
  return { ...opened, [type]: '', [LEVELS[type].page]: labelOf(node) };
}
