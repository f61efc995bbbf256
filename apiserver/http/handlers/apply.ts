/**
 * Server-side apply (K55): a PATCH whose body, in YAML or JSON, is the sender's desired
 * configuration. This file parses and validates the body; `apply/` tracks field ownership.
 */
import type { ApiResponse } from '../../machinery/api-handler';
import { duplicateErrorsOf, isJsonObject, parseJson } from '../../machinery/json';
import { booleanParameter } from '../../machinery/list-options';
import { apiVersionOf, type GroupVersionKind, type JsonObject } from '../../machinery/object';
import { badRequest } from '../../machinery/status';
import { parseYaml } from '../../machinery/yaml';
import { decodeObject, readBytes } from '../encoding/body';
import type { ResourceRequestContext } from '../request-context';
import { bodyTypeOf, type HandlerParts, type ServedResource } from '../served-resource';
import { parseWriteOptions, type FieldValidation } from '../encoding/write-options';
import { showWritten, writtenRepresentation } from './show-written';
import { checkUrlMatch, updateTarget } from './update';
import { withNamespace, writeContext } from './write-context';

/** Applies the configuration of the body; an absent object is created. */
export async function handleApply(
  context: ResourceRequestContext,
  resource: ServedResource,
  parts: HandlerParts,
): Promise<ApiResponse> {
  const { definition, store } = resource;
  const { info, request } = context;
  const representation = writtenRepresentation(context);
  const options = parseWriteOptions(request.query, 'ApplyOptions');
  const bytes = await readBytes(context, parts.limits.requestBodyBytesMax);
  const sent = readConfiguration(context, bytes, options.fieldValidation);
  const type = bodyTypeOf(definition, info.subresource);
  const result = await store.apply(
    info.name,
    {
      target: updateTarget(definition, info.subresource),
      configuration: sent,
      isForced: booleanParameter(request.query, 'force') ?? false,
      check: () => checkConfiguration(sent, type.kind),
      decode: (value) => {
        const decoded = decodeObject(
          context,
          { value, duplicateFields: [] },
          { ...type, types: parts.types, fieldValidation: 'Ignore', source: 'apply' },
        );
        checkUrlMatch(context, resource, decoded);
        return withNamespace(definition, decoded, info.namespace);
      },
    },
    writeContext(context, options),
  );
  return showWritten(context, representation, { result, resource, parts });
}

/** Tries JSON first, which kubectl sends and which parses exactly and much faster than YAML. */
function readConfiguration(
  { warnings, record }: ResourceRequestContext,
  bytes: Uint8Array,
  fieldValidation: FieldValidation,
): JsonObject {
  const asJson = parseJson(bytes);
  const parsed = asJson.kind === 'parsed' ? asJson : parseYaml(bytes);
  if (parsed.kind === 'invalid') throw badRequest(`error decoding patch: ${parsed.message}`);
  record.requestObject = parsed.value;
  if (!isJsonObject(parsed.value)) throw badRequest('error decoding patch: expected an object');
  const faults = duplicateErrorsOf(parsed);
  if (fieldValidation === 'Strict' && faults.length > 0) {
    throw badRequest(`error strict decoding patch: ${faults.join(', ')}`);
  }
  if (fieldValidation === 'Warn') for (const fault of faults) warnings.add(fault);
  return parsed.value;
}

function checkConfiguration(configuration: JsonObject, expected: GroupVersionKind): void {
  const { apiVersion, kind } = configuration;
  if (apiVersion !== apiVersionOf(expected) || kind !== expected.kind) {
    const version = typeof apiVersion === 'string' ? apiVersion : '';
    const groupVersion = version.includes('/') ? version : `/${version}`;
    const name = typeof kind === 'string' ? kind : '';
    throw badRequest(`invalid object type: ${groupVersion}, Kind=${name}`);
  }
  if (Array.isArray(metadataOf(configuration)['managedFields'])) {
    throw badRequest('metadata.managedFields must be nil');
  }
}

function metadataOf({ metadata }: JsonObject): JsonObject {
  return isJsonObject(metadata) ? metadata : {};
}
