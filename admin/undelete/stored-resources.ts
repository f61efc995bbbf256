/** Finds where a resource's objects are stored, without an API server. */
import { resourcesNamed } from '../../apiserver/control';
import { featureGatesOf, KUBERNETES_VERSIONS } from '../../apiserver/features';
import { objectAt, textAt, textsAt } from '../../apiserver/machinery/fields';
import { parseJson } from '../../apiserver/machinery/json';
import { builtinResources, type ResourceDefinition } from '../../apiserver/registry';
import { loadBuiltinTypes } from '../../apiserver/schema';
import { prefixRangeEnd, utf8 } from '../../base/encoding/bytes';
import { readApiFile } from '../../base/node';
import type { Kv } from '../../store';
import { iterateRange } from '../../store/client';
import { crdKeyOf, type Scope } from './kubernetes';

/** The names of a resource, and the path of its keys. */
export type StoredResource = Pick<
  ResourceDefinition,
  'group' | 'resource' | 'kind' | 'singular' | 'shortNames' | 'isNamespaced' | 'keySegment'
>;

/** The built-in or custom resource that `cm` or `Widget.example.com` names. */
export async function findResource(
  kv: Pick<Kv, 'list'>,
  scope: Scope,
  text: string,
): Promise<StoredResource | undefined> {
  const [builtin] = resourcesNamed(builtins(), text);
  return builtin ?? resourcesNamed(await Array.fromAsync(customResources(kv, scope)), text)[0];
}

/** The resources of the latest version, which include all that an earlier one stores. */
function builtins(): readonly StoredResource[] {
  const read = (name: string): unknown => JSON.parse(readApiFile(name));
  const types = loadBuiltinTypes({
    resources: read('resources.json'),
    schemas: () => read('schemas.json'),
    messages: () => read('proto.json'),
    gates: featureGatesOf({ kubernetesVersion: KUBERNETES_VERSIONS.at(-1) }),
  });
  return builtinResources(types);
}

/** Kubernetes stores a CRD as JSON, unless it encrypts it. */
async function* customResources(
  kv: Pick<Kv, 'list'>,
  scope: Scope,
): AsyncGenerator<StoredResource> {
  const start = utf8(crdKeyOf(scope, ''));
  for await (const { value } of iterateRange(kv, { start, end: prefixRangeEnd(start) }, {})) {
    const parsed = parseJson(value);
    if (parsed.kind !== 'parsed') continue;
    const group = textAt(parsed.value, 'spec', 'group');
    const names = objectAt(parsed.value, 'spec', 'names');
    const resource = textAt(names, 'plural');
    yield {
      group,
      resource,
      kind: textAt(names, 'kind'),
      singular: textAt(names, 'singular'),
      shortNames: textsAt(names, 'shortNames'),
      isNamespaced: textAt(parsed.value, 'spec', 'scope') === 'Namespaced',
      keySegment: `${group}/${resource}`,
    };
  }
}
