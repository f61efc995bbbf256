/** Tells from a key which resource of Kubernetes it belongs to. */

/** Custom resources are stored below their group, which has a dot. */
const RESOURCE = /^\/registry\/(?:([^/.]*\.[^/]*|services)\/([^/]*)|(?!services\/)([^/.]*))\//;

/** The paths that differ from their resource's name. The last ones hold no objects of the API. */
const NAMES = new Map([
  ['minions', 'nodes'],
  ['controllers', 'replicationcontrollers'],
  ['ingress', 'ingresses'],
  ['specs.services', 'services'],
  ['endpoints.services', 'endpoints'],
  ['masterleases', undefined],
  ['peerserverleases', undefined],
  ['ranges', undefined],
]);

/** The prefix of all the resource's keys, and its name for kubectl. */
export function registryResourceOf(
  key: string,
): { readonly prefix: string; readonly name: string | undefined } | undefined {
  const [prefix, group, plural, builtin] = RESOURCE.exec(key) ?? [];
  if (prefix === undefined) return undefined;
  const path = builtin ?? `${plural}.${group}`;
  return { prefix, name: NAMES.has(path) ? NAMES.get(path) : path };
}
