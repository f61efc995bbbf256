/** The `/registry/<resource>/<namespace>/<name>` tree. Sizes are summed on request, not kept. */
import { badRequest } from '../../machinery/status';
import { comparePaths, nameOfPath, namespaceOfPath, type KvResource } from '../../storage';
import { pathSegment, refOf } from './catalog';
import type { TreeNode, TreePage, TreeQuery } from './contract';
import { findByName } from './find-by-name';
import { scan, type ScanContext } from './scan';

/** With the defaults filled in; an absent text is empty. */
type Query = Required<TreeQuery>;

interface Totals {
  count: number;
  bytes: number;
}

interface Child {
  readonly type: TreeNode['type'];
  readonly resource: KvResource;
  /** Empty for a resource, and ends with a slash for a namespace. */
  readonly path: string;
  readonly totals: Totals;
}

/** Takes all children in key order, and keeps one page of them. */
class PageBuilder {
  readonly #query: Query;
  readonly #totals: Totals = { count: 0, bytes: 0 };
  #children: Child[] = [];
  #previous: Child | undefined;
  #next: Child | undefined;
  /** Whether the child that `around` names is still to come. */
  #isSeeking: boolean;

  constructor(query: Query) {
    this.#query = query;
    this.#isSeeking = query.around !== '';
  }

  matches(name: string): boolean {
    const { search } = this.#query;
    return search === '' || name.toLowerCase().includes(search.toLowerCase());
  }

  add(child: Child): void {
    const { after, around, limit } = this.#query;
    this.#totals.count += child.totals.count;
    this.#totals.bytes += child.totals.bytes;
    if (this.#next !== undefined) return;
    if (comparePaths(positionOf(child), after) <= 0) {
      this.#previous = child;
      return;
    }
    if (this.#children.length === limit) {
      if (!this.#isSeeking) {
        this.#next = child;
        return;
      }
      this.#previous = this.#children.at(-1);
      this.#children = [];
    }
    this.#children.push(child);
    this.#isSeeking &&= isBefore(child, around);
  }

  finish(key: string): TreePage {
    const items = this.#children.map(({ type, resource, path, totals }) => ({
      type,
      key: keyOf(resource, path),
      ...refOf({ resource, path }),
      ...totals,
    }));
    const last = this.#children.at(-1);
    const neighbours = {
      ...(this.#previous && { previous: nameOf(this.#previous) }),
      ...(this.#next && { next: nameOf(this.#next) }),
    };
    return {
      key,
      ...this.#totals,
      items,
      next: this.#next && last && positionOf(last),
      neighbours,
    };
  }
}

function positionOf({ resource, path }: Child): string {
  return path || resource.keys.prefix;
}

function nameOf(child: Child): string {
  const { resource, namespace, name } = refOf(child);
  return name || namespace || resource;
}

/** Whether the child of this name can come later. Resources are not in the order of their names. */
function isBefore(child: Child, name: string): boolean {
  if (child.type === 'resource') return nameOf(child) !== name;
  if (child.type === 'namespace') return comparePaths(child.path, `${name}/`) < 0;
  return comparePaths(nameOfPath(child.path), name) < 0;
}

/** One page of one level. */
export async function readTree(context: ScanContext, query: Query): Promise<TreePage> {
  const page = new PageBuilder(query);
  if (query.resource === '') {
    if (query.namespace !== '') throw badRequest('the option "namespace" requires "resource"');
    await addResources(context, page);
    const root = page.finish(context.keyPrefix);
    return query.search === ''
      ? root
      : { ...root, objects: await findByName(context, query.search) };
  }
  const resource = await context.catalog.named(query.resource, context.signal);
  const namespace = resource.isNamespaced ? pathSegment('namespace', query.namespace) : '';
  if (resource.isNamespaced && namespace === '') {
    await addNamespaces(context, resource, page);
  } else {
    await scan(context, { resource, namespace }, ({ path, jsonLength: bytes }) => {
      if (!page.matches(nameOfPath(path))) return;
      page.add({ type: 'object', resource, path, totals: { count: 1, bytes } });
    });
  }
  return page.finish(keyOf(resource, namespace));
}

async function addResources(context: ScanContext, page: PageBuilder): Promise<void> {
  const all = context.catalog.all().sort((a, b) => comparePaths(a.keys.prefix, b.keys.prefix));
  for (const resource of all) {
    const names = [refOf({ resource, path: '' }).resource, resource.kind, resource.keySegment];
    if (!names.some((name) => page.matches(name))) continue;
    const totals = { count: 0, bytes: 0 };
    await scan(context, { resource, namespace: '' }, ({ jsonLength }) => {
      totals.count += 1;
      totals.bytes += jsonLength;
    });
    page.add({ type: 'resource', resource, path: '', totals });
  }
}

async function addNamespaces(
  context: ScanContext,
  resource: KvResource,
  page: PageBuilder,
): Promise<void> {
  const namespaces = new Map<string, Totals>();
  await scan(context, { resource, namespace: '' }, ({ path, jsonLength }) => {
    const namespace = namespaceOfPath(path);
    const { count = 0, bytes = 0 } = namespaces.get(namespace) ?? {};
    namespaces.set(namespace, { count: count + 1, bytes: bytes + jsonLength });
  });
  for (const [namespace, totals] of namespaces) {
    if (!page.matches(namespace)) continue;
    page.add({ type: 'namespace', resource, path: `${namespace}/`, totals });
  }
}

function keyOf(resource: KvResource, path: string): string {
  return resource.keys.nameOf(path).replace(/\/$/, '');
}
