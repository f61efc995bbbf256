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

/** Takes all children in key order, and keeps one page of them. */
class PageBuilder {
  readonly #query: Query;
  readonly #items: TreeNode[] = [];
  readonly #totals: Totals = { count: 0, bytes: 0 };
  #lastPosition = '';
  #hasMore = false;

  constructor(query: Query) {
    this.#query = query;
  }

  matches(name: string): boolean {
    const { search } = this.#query;
    return search === '' || name.toLowerCase().includes(search.toLowerCase());
  }

  /** `path` is empty for a resource, and ends with a slash for a namespace. */
  add(type: TreeNode['type'], resource: KvResource, path: string, totals: Totals): void {
    this.#totals.count += totals.count;
    this.#totals.bytes += totals.bytes;
    const position = path || resource.keys.prefix;
    if (this.#hasMore || comparePaths(position, this.#query.after) <= 0) return;
    this.#hasMore = this.#items.length === this.#query.limit;
    if (this.#hasMore) return;
    this.#lastPosition = position;
    this.#items.push({ type, key: keyOf(resource, path), ...refOf({ resource, path }), ...totals });
  }

  finish(key: string): TreePage {
    const next = this.#hasMore ? this.#lastPosition : undefined;
    return { key, ...this.#totals, items: this.#items, next };
  }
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
      if (page.matches(nameOfPath(path))) page.add('object', resource, path, { count: 1, bytes });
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
    page.add('resource', resource, '', totals);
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
    if (page.matches(namespace)) page.add('namespace', resource, `${namespace}/`, totals);
  }
}

function keyOf(resource: KvResource, path: string): string {
  return resource.keys.nameOf(path).replace(/\/$/, '');
}
