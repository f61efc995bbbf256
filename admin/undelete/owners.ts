/** Finds out which owners are gone, since the garbage collector deletes their dependents again. */
import type { Kv } from '../../store';
import { iterateRange } from '../../store/client';
import { unlessForbidden } from './forbidden';
import { metadataOf, registryRange, type Scope } from './kubernetes';

/**
 * Returns the uids, of those given with their names, that no object has. A reference does not name
 * its owner's resource, so this looks at every key. A user who may not do that gets none.
 */
export async function goneOwners(
  kv: Pick<Kv, 'get' | 'list'>,
  scope: Scope,
  owners: ReadonlyMap<string, string>,
): Promise<ReadonlySet<string>> {
  const gone = new Set(owners.keys());
  const names = new Set(owners.values());
  const search = async (): Promise<Set<string>> => {
    for await (const { key } of iterateRange(kv, registryRange(scope), { keysOnly: true })) {
      const name = key.toString('utf8', key.lastIndexOf('/') + 1);
      const { keyValue } = names.has(name) ? await kv.get(key) : {};
      const object = keyValue && metadataOf(scope, keyValue);
      if (object?.isTerminating === false) gone.delete(object.uid);
      if (object?.isEncrypted !== true) continue;
      for (const [uid, wanted] of owners) if (wanted === name) gone.delete(uid);
    }
    return gone;
  };
  return (gone.size > 0 ? await unlessForbidden(search()) : undefined) ?? new Set();
}
