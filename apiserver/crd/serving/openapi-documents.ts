/**
 * The OpenAPI documents of custom resources (K60), one for each group version. A document is built
 * on request. Its hash is derived from its CRDs, so it is the same on all API servers.
 */
import { utf8 } from '../../../base/encoding/bytes';
import { emptyHash128, hash128, hash128ToHex } from '../../../base/encoding/hash128';
import { customOpenapiDocument, openapiPathOf, type DocumentedCustomResource } from '../schema';
import type { CustomOpenapiDocument } from '../../http';
import { objectAt, withoutFields } from '../../machinery/fields';
import { encodeJson } from '../../machinery/json';
import type { JsonObject } from '../../machinery/object';
import type { ResourceDefinition } from '../../registry';
import { openapiV2Document } from '../../schema';
import type { ServedCustomResource } from './custom-resources';

/** What all documents share. */
export interface SharedSchemas {
  readonly kubernetesVersion: string;
  /** The schemas of a document that has Scale and metadata. */
  readonly schemas: () => JsonObject;
}

/**
 * Returns a function that lists the documents of all served group versions. A document whose CRDs
 * have not changed since the last call stays the same object, and so keeps its encodings.
 */
export function customDocuments(
  shared: SharedSchemas,
): (served: readonly ServedCustomResource[]) => readonly CustomOpenapiDocument[] {
  let known = new Map<string, CustomOpenapiDocument>();
  return (served) => {
    const byPath = Map.groupBy(served, ({ version }) => openapiPathOf(version.definition));
    const documents = [...byPath].map(([path, members]) => {
      const document = documentOf(path, members, shared);
      const before = known.get(path);
      return before?.hash === document.hash ? before : document;
    });
    known = new Map(documents.map((each) => [each.path, each]));
    return documents;
  };
}

function documentOf(
  path: string,
  members: readonly ServedCustomResource[],
  { kubernetesVersion, schemas }: SharedSchemas,
): CustomOpenapiDocument {
  const facts = members.map(({ resource: { definition } }) => {
    // Clients cache by the hash, and after a reset a generation can recur with another schema.
    const { uid, resourceVersion } = definition;
    return `${uid} ${resourceVersion}`;
  });
  const make = (): JsonObject => {
    const resources = members.map(({ version }) => documented(version.definition));
    return customOpenapiDocument(kubernetesVersion, resources, schemas());
  };
  let bytes: Uint8Array | undefined;
  return {
    path,
    hash: hashOf([kubernetesVersion, ...facts].join('\n')),
    read: () => (bytes ??= encodeJson(make())),
    readV2: () => {
      const { paths, definitions } = openapiV2Document([make()]);
      // The merged v2 document already has the shared schemas.
      const own = withoutFields(objectAt(definitions), ...Object.keys(schemas()));
      return { paths: objectAt(paths), definitions: own };
    },
  };
}

function documented(definition: ResourceDefinition): DocumentedCustomResource {
  const { schema = {}, selectableFields = [] } = definition.custom ?? {};
  return { ...definition, schema, selectableFields };
}

function hashOf(text: string): string {
  const hash = emptyHash128();
  hash128(utf8(text), hash);
  return hash128ToHex(hash).toUpperCase();
}
