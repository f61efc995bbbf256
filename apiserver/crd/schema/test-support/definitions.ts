/** Definitions for tests: one kind, `Widget` of `example.com`, in as many versions as are given. */
import type { JsonObject, KubernetesObject } from '../../../machinery/object';

/** A version's fields. The first version given is the storage version. */
export type VersionParts = JsonObject & { readonly name?: string };

/** A definition as a client sends it. */
export function widgetDefinition(
  versions: readonly VersionParts[],
  spec: JsonObject = {},
): KubernetesObject {
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'widgets.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { plural: 'widgets', kind: 'Widget' },
      versions: versions.map((version, i) => ({
        name: `v${String(i + 1)}`,
        served: true,
        storage: i === 0,
        schema: { openAPIV3Schema: { type: 'object' } },
        ...version,
      })),
      ...spec,
    },
  };
}

/** A version with this schema of `spec`. */
export function versionWithSpec(spec: JsonObject, more: VersionParts = {}): VersionParts {
  const openAPIV3Schema = { type: 'object', properties: { spec } };
  return { schema: { openAPIV3Schema }, ...more };
}
