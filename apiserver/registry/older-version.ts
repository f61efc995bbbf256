/**
 * Objects are stored in the form of the newest Kubernetes version. A server of an older one reads
 * and writes them through this conversion, so that the rest of it knows only its own types.
 */
import { withNewerFields, withoutNewerFields, type MergeType } from '../apply';
import type { StorageConversion } from '../conversion';
import { apiVersionOf } from '../machinery/object';
import { KindCodec, type BuiltinTypes } from '../schema';
import type { ResourceDefinition } from './resource';
import type { ResourceVersions } from './versions';

/** The conversion of a built-in resource; undefined for a server of the newest version. */
export function olderVersionConversion(
  versions: ResourceVersions,
  parts: { readonly types: BuiltinTypes; typeOf(definition: ResourceDefinition): MergeType },
): StorageConversion | undefined {
  const hub = versions.all.find(({ conversion }) => conversion === undefined);
  if (parts.types.newest === undefined || hub?.builtin === undefined) return undefined;
  const { format, stored: own } = hub.builtin;
  const newest = new KindCodec(parts.types.newest, hub);
  return {
    apiVersion: apiVersionOf(hub),
    format,
    fromStorage: (object) => {
      const stored = newest.persist(object);
      const shown = own.persist(withoutNewerFields(parts.typeOf(hub), stored));
      return shown === stored ? object : shown;
    },
    restore: (object, stored) => withNewerFields(parts.typeOf(hub), own.normalize(object), stored),
  };
}
