/** Admission of a connection to a subresource, whose object is its options. */
import type { AdmissionAttributes } from '../../admission';
import { withoutFields } from '../../machinery/fields';
import { sameJson } from '../../machinery/json';
import type { JsonObject } from '../../machinery/object';
import { badRequest } from '../../machinery/status';
import { singleVersion } from '../../registry';
import type { ResourceRequestContext } from '../request-context';
import type { HandlerParts } from '../served-resource';
import { connectOptions } from './connect-options';

/** Runs both phases for the operation CONNECT, and returns the options if they were mutated. */
export async function admitConnect(
  { info, request, user, signal, warnings, record }: ResourceRequestContext,
  { admission, types }: HandlerParts,
): Promise<JsonObject | undefined> {
  if (request.query.has('dryRun')) throw badRequest('dryRun is not supported');
  const options = connectOptions(info, request);
  const { group, version, resource, subresource, namespace, name, verb } = info;
  // Plugins expect metadata, which options lack and webhooks must not see.
  const object = { ...options, apiVersion: version, metadata: {} };
  const attributes: AdmissionAttributes = {
    operation: 'connect',
    resource: { group, version, resource },
    kind: { group, version, kind: options.kind },
    subresource,
    namespace,
    name,
    verb,
    user,
    signal,
    object,
    oldObject: undefined,
    isDryRun: false,
    versions: {
      ...singleVersion(types),
      marshal: (each) => withoutFields(each, 'metadata'),
      decode: (value) => ({ ...value, metadata: {} }),
    },
    warn: (text) => warnings.add(text),
    annotate: (key, text) => void (record.annotations[key] = text),
  };
  const mutated = (await admission.mutate(attributes)) ?? object;
  await admission.validate({ ...attributes, object: mutated });
  return sameJson(mutated, object) ? undefined : mutated;
}
