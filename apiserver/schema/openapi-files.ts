/** The generated OpenAPI documents of a server's version. Only the default's are built in full. */
import { DEFAULT_KUBERNETES_VERSION } from '../features';
import { objectAt } from '../machinery/fields';
import { applyMergePatch } from '../machinery/merge-patch';
import type { JsonObject } from '../machinery/object';
import type { BuiltinTypes } from './builtin-types';
import { encodeOpenapiV2 } from './openapi-v2-protobuf';

export const OPENAPI_V2_FILES = {
  json: 'openapi/v2.json',
  protobuf: 'openapi/v2.protobuf.base64',
} as const;

type ReadFile = (name: string) => string;

/** Reads OpenAPI files as the version of `types` has them. Any other is derived on each read. */
export function openapiFilesOf(types: BuiltinTypes, readApiFile: ReadFile): ReadFile {
  if (types.kubernetesVersion === DEFAULT_KUBERNETES_VERSION) return readApiFile;
  const parsed = (name: string): JsonObject => JSON.parse(readApiFile(name)) as JsonObject;
  const derived = (name: string): JsonObject => {
    const patches = parsed(`openapi/${types.kubernetesVersion}.json`);
    return objectAt(applyMergePatch(parsed(name), objectAt(patches, name)));
  };
  return (name) =>
    name === OPENAPI_V2_FILES.protobuf
      ? Buffer.from(encodeOpenapiV2(derived(OPENAPI_V2_FILES.json))).toString('base64')
      : JSON.stringify(derived(name));
}
