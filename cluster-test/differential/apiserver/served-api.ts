/** What a server says that it serves, in a form in which two servers compare equal. */
import { objectAt, objectsAt, textAt } from '../../../apiserver/machinery/fields';
import type { JsonObject } from '../../../apiserver/machinery/object';
import type { Server } from './servers/server';

const AGGREGATED = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList';

/** The types of `/api`, `/apis` and `/version`, whose paths keelson's OpenAPI does not list. */
const UNLISTED = /\.(APIGroup(List)?|APIVersions|Info|\w+ForDiscovery|ServerAddressByClientCIDR)$/;

/** Each of keelson's v3 documents has these, whether it uses them or not. v2 compares them. */
const COMMON = /\.apimachinery\./;

/**
 * Reads both forms of discovery, and the property names of each OpenAPI definition, by document.
 */
export async function servedApi(server: Server): Promise<Readonly<Record<string, unknown>>> {
  const get = async (path: string, headers = {}): Promise<JsonObject> =>
    JSON.parse((await server.send({ method: 'GET', path, headers, body: '' })).text) as JsonObject;
  const groups = objectsAt(await get('/apis'), 'groups');
  const versions = groups.flatMap((group) => objectsAt(group, 'versions'));
  const served: Record<string, unknown> = {
    groups,
    v2: propertyNames(objectAt(await get('/openapi/v2'), 'definitions')),
  };
  for (const root of ['/api', '/apis']) {
    const text = JSON.stringify(await get(root, { accept: AGGREGATED }));
    // kube-apiserver leaves group and version empty where they are the resource's own.
    served[root] = JSON.parse(text, (name, value: JsonObject) =>
      name === 'responseKind' ? value['kind'] : value,
    );
  }
  for (const path of [
    '/api/v1',
    ...versions.map((each) => `/apis/${textAt(each, 'groupVersion')}`),
  ]) {
    const resources = objectsAt(await get(path), 'resources');
    served[path] = Object.fromEntries(resources.map((each) => [textAt(each, 'name'), each]));
    const document = await get(`/openapi/v3${path}`);
    served[`v3${path}`] = propertyNames(objectAt(document, 'components', 'schemas'), COMMON);
  }
  return served;
}

function propertyNames(
  definitions: JsonObject,
  omitted = UNLISTED,
): Readonly<Record<string, readonly string[]>> {
  return Object.fromEntries(
    Object.keys(definitions)
      .filter((name) => !omitted.test(name))
      .map((name) => [name, Object.keys(objectAt(definitions, name, 'properties')).sort()]),
  );
}
