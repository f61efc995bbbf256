/** The key tree. Only the path in the URL is open, and each level holds one page. */
import type { VNode } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { NameMatches, TreeNode } from '../../../apiserver/control/inspection/contract';
import { formatBytes } from '../../../base/encoding/format-bytes';
import { formatCount, qualifiedName } from '../../model/format';
import { formatRoute } from '../../model/route';
import { isOnPath, labelOf, LEVELS, routeAfterClick } from '../../model/tree-path';
import { Filter } from '../components/controls';
import { LoadState } from '../components/states';
import { usePoll } from '../data/use-live';
import type { RouteProps } from '../data/use-route';

const POLL_MS = 3000;
const PAGE_NODES = 100;
const ROOT_PAGE_NODES = 1000;
const NODES_WITHOUT_FILTER_MAX = 12;

/** The children of `parent`, or the resources. */
export function TreeLevel({ route, parent }: RouteProps & { parent?: TreeNode }): VNode {
  const isRoot = parent === undefined;
  const level = LEVELS[isRoot ? 'resource' : parent.namespace ? 'object' : 'namespace'];
  const search = route[level.filter];
  // The objects of a cluster-scoped resource take the place of its namespaces.
  const selected = route[level.selected] || (isRoot ? '' : route.name);
  const query = {
    resource: parent?.resource,
    namespace: parent?.namespace,
    search: search.trim(),
    around: route[level.page] || selected,
    limit: isRoot ? ROOT_PAGE_NODES : PAGE_NODES,
  };
  const polled = usePoll('tree', query, POLL_MS);
  // A click changes the query. The rows stay until its response, and so does the focus.
  const last = useRef(polled.value);
  last.current = polled.value ?? last.current;
  const live = { ...polled, value: last.current };
  const { items = [], neighbours = {}, objects } = live.value ?? {};
  const pageHref = (name: string): string => formatRoute({ ...route, [level.page]: name });
  const nodes = items.filter((node) => node.count > 0 || search !== '' || isOnPath(node, route));
  // Once shown the filter stays, so that it keeps the focus while its results load.
  const hasFilter = useRef(isRoot);
  hasFilter.current ||= search !== '' || nodes.length > NODES_WITHOUT_FILTER_MAX;

  return (
    <div class="level">
      {hasFilter.current && (
        <Filter
          route={route}
          name={level.filter}
          resets={level.page}
          label={isRoot ? 'Find a resource or an object' : `Find in ${labelOf(parent)}`}
        />
      )}
      <LoadState live={live} />
      {isRoot && live.value && (
        <div class="node root">
          <strong>{live.value.key}</strong>
          <span>{formatCount(live.value.count)}</span>
          <span>{formatBytes(live.value.bytes)}</span>
        </div>
      )}
      {nodes.map((node) => (
        <Branch key={node.key} route={route} node={node} />
      ))}
      {objects && <Matches route={route} matches={objects} />}
      {live.value && nodes.length + (objects?.total ?? 0) === 0 && (
        <p class="empty">{search ? 'No match' : 'Empty'}</p>
      )}
      <p class="pager">
        {neighbours.previous && <a href={pageHref(neighbours.previous)}>Previous</a>}
        {neighbours.next && <a href={pageHref(neighbours.next)}>Next</a>}
      </p>
    </div>
  );
}

/** The objects of all resources that a search at the root has found. */
function Matches({ route, matches }: RouteProps & { matches: NameMatches }): VNode {
  const unlisted = matches.total - matches.items.length;
  return (
    <>
      {matches.items.map((node) => {
        const isDeleted = node.count === 0;
        const selected = routeAfterClick(node, route);
        return (
          <a
            key={node.key}
            class="node"
            data-row
            title={node.key}
            href={formatRoute(isDeleted ? { ...selected, tab: 'history' } : selected)}
            aria-current={isOnPath(node, route)}
          >
            <bdi>
              <span class="muted">{node.kind}</span> {qualifiedName(node)}
            </bdi>
            <span>{isDeleted ? 'deleted' : formatBytes(node.bytes)}</span>
          </a>
        );
      })}
      {unlisted > 0 && <p class="empty">{formatCount(unlisted)} more</p>}
    </>
  );
}

function Label({ node }: { node: TreeNode }): VNode {
  const label = labelOf(node);
  const groupStart = node.type === 'resource' ? label.indexOf('.') : -1;
  if (groupStart < 0) return <bdi>{label}</bdi>;
  return (
    <bdi>
      {label.slice(0, groupStart)}
      <span class="muted">{label.slice(groupStart)}</span>
    </bdi>
  );
}

function Branch({ route, node }: RouteProps & { node: TreeNode }): VNode {
  const isLeaf = node.type === 'object';
  const isOpen = isOnPath(node, route);
  const link = useRef<HTMLAnchorElement>(null);
  useLayoutEffect(() => {
    if (isOpen) link.current?.scrollIntoView({ block: 'nearest' });
  }, [isOpen]);
  return (
    <>
      <a
        class="node"
        data-row
        ref={link}
        title={node.key}
        href={formatRoute(routeAfterClick(node, route))}
        aria-expanded={isLeaf ? undefined : isOpen}
        aria-current={isLeaf && isOpen}
      >
        <Label node={node} />
        {!isLeaf && <span>{formatCount(node.count)}</span>}
        <span>{formatBytes(node.bytes)}</span>
      </a>
      {isOpen && !isLeaf && <TreeLevel route={route} parent={node} />}
    </>
  );
}
