/** Finds objects of any resource by a part of their name, including recently deleted ones. */
import { groupResourceName } from '../../machinery/object';
import { nameOfPath, type KvResource } from '../../storage';
import { refOf } from './catalog';
import type { NameMatches, TreeNode } from './contract';
import { scan, type ScanContext } from './scan';

const LISTED_MAX = 50;

/** Ignores case. Whole names come first. */
export async function findByName(context: ScanContext, search: string): Promise<NameMatches> {
  const wanted = search.toLowerCase();
  const whole: TreeNode[] = [];
  const partial: TreeNode[] = [];
  let total = 0;
  const consider = (resource: KvResource, path: string, bytes: number): void => {
    const name = nameOfPath(path).toLowerCase();
    if (!name.includes(wanted)) return;
    total += 1;
    const nodes = name === wanted ? whole : partial;
    if (nodes.length >= LISTED_MAX) return;
    const key = resource.keys.nameOf(path);
    nodes.push({
      type: 'object',
      key,
      ...refOf({ resource, path }),
      count: Math.sign(bytes),
      bytes,
    });
  };
  const removed = context.authors.removed();
  const unseen = new Set(removed.keys());
  for (const resource of context.catalog.all()) {
    const gone = new Set(removed.get(groupResourceName(resource.resource)));
    unseen.delete(groupResourceName(resource.resource));
    await scan(context, { resource, namespace: '' }, ({ path, jsonLength }) => {
      gone.delete(path);
      consider(resource, path, jsonLength);
    });
    for (const path of gone) consider(resource, path, 0);
  }
  for (const resource of unseen.size === 0 ? [] : await context.catalog.removed(context.signal)) {
    const gone = removed.get(groupResourceName(resource.resource)) ?? [];
    for (const path of gone) consider(resource, path, 0);
  }
  return { total, items: [...whole, ...partial].slice(0, LISTED_MAX) };
}
