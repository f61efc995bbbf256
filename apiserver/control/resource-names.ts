/** Resolves resource names as users type them: `configmaps`, `cm`, `Deployment.apps`. */
import type { ResourceTable } from '../controllers';
import type { Loopback } from '../loopback';
import { isTrueAt, objectsAt, textAt, textsAt } from '../machinery/fields';
import type { GroupVersionResource } from '../machinery/object';
import { badRequest, isApiError, quoted } from '../machinery/status';

/** One served version of a resource. */
export interface NamedResource extends GroupVersionResource {
  readonly kind: string;
  readonly singular: string;
  readonly shortNames: readonly string[];
  readonly isNamespaced: boolean;
  readonly subresources: readonly { readonly name: string }[];
}

/** Where resources are looked up. */
export interface ResourceSources {
  readonly resources: ResourceTable;
  readonly loopback: Loopback;
}

/** All served resources with this plural, singular, short name or kind; a 400 if there is none. */
export async function resolveResource(
  { resources, loopback }: ResourceSources,
  text: string,
  signal: AbortSignal,
): Promise<readonly [NamedResource, ...NamedResource[]]> {
  const { group } = splitName(text);
  let candidates: readonly NamedResource[] = [...resources.all(), ...resources.served()];
  if (group !== '' && !candidates.some((each) => each.group === group)) {
    candidates = await discoverGroup(loopback, group, signal);
  }
  const [first, ...others] = resourcesNamed(candidates, text);
  if (first !== undefined) return [first, ...others];
  throw badRequest(
    `unknown resource ${quoted(text)}: use a name from \`kubectl api-resources\`, such as ` +
      '"configmaps" or "deployments.apps". A CRD must be established first',
  );
}

/** The candidates with this plural, singular, short name or kind, which a group may follow. */
export function resourcesNamed<
  Resource extends Pick<NamedResource, 'group' | 'resource' | 'kind' | 'singular' | 'shortNames'>,
>(candidates: readonly Resource[], text: string): readonly Resource[] {
  const { name, group } = splitName(text);
  return candidates.filter(
    (each) =>
      name !== '' &&
      ['', each.group].includes(group) &&
      [each.resource, each.singular, each.kind.toLowerCase(), ...each.shortNames].includes(name),
  );
}

function splitName(text: string): { readonly name: string; readonly group: string } {
  const [name = '', ...groupParts] = text.toLowerCase().split('.');
  return { name, group: groupParts.join('.') };
}

/** Only discovery knows the resources of an aggregated API. */
async function discoverGroup(
  loopback: Loopback,
  group: string,
  signal: AbortSignal,
): Promise<readonly NamedResource[]> {
  try {
    const path = `/apis/${encodeURIComponent(group)}`;
    const apiGroup = await loopback.send({ method: 'GET', path, signal });
    const version = textAt(apiGroup, 'preferredVersion', 'version');
    const list = await loopback.send({
      method: 'GET',
      path: `${path}/${version}`,
      mayProxy: true,
      signal,
    });
    const entries = objectsAt(list, 'resources');
    const paths = entries.map((entry) => textAt(entry, 'name').split('/'));
    return entries
      .filter((entry) => !textAt(entry, 'name').includes('/'))
      .map((entry) => ({
        group,
        version,
        resource: textAt(entry, 'name'),
        kind: textAt(entry, 'kind'),
        singular: textAt(entry, 'singularName'),
        shortNames: textsAt(entry, 'shortNames'),
        isNamespaced: isTrueAt(entry, 'namespaced'),
        subresources: paths.flatMap(([parent, name]) =>
          parent === entry['name'] && name !== undefined ? [{ name }] : [],
        ),
      }));
  } catch (error) {
    if (isApiError(error) && error.code === 404) return [];
    throw error;
  }
}
