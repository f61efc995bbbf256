/**
 * A server reads and writes objects through this conversion, so that the rest of it knows only its
 * own types. They differ from the stored ones before 1.36, whose form those versions store, and
 * in any version once a later server shares the store.
 */
import { withNewerFields, withoutNewerFields, type MergeType } from '../apply';
import type { StorageConversion } from '../conversion';
import { apiVersionOf } from '../machinery/object';
import { KindCodec, type BuiltinTypes } from '../schema';
import type { ResourceDefinition } from './resource';
import type { ResourceVersions } from './versions';

/** The conversion of a built-in resource. */
export function olderVersionConversion(
  versions: ResourceVersions,
  parts: { readonly types: BuiltinTypes; typeOf(definition: ResourceDefinition): MergeType },
): StorageConversion | undefined {
  const hub = versions.all.find(({ conversion }) => conversion === undefined);
  if (hub?.builtin === undefined) return undefined;
  const { format, stored: own } = hub.builtin;
  const { types } = parts;
  const storedCodec = new KindCodec(types.stored ?? types, hub);
  return {
    apiVersion: apiVersionOf(hub),
    format,
    isIdle: () => types.stored === undefined && !types.gates.isSuperseded(),
    fromStorage: (object) => {
      const stored = storedCodec.persist(object);
      const shown = own.persist(withoutNewerFields(parts.typeOf(hub), stored));
      return shown === stored ? object : shown;
    },
    // Also while idle: a later server's write may arrive before the news of its version.
    restore: (object, stored) =>
      withNewerFields(parts.typeOf(hub), types.stored ? own.normalize(object) : object, stored),
  };
}
