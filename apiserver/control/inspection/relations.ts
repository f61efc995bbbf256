/** The owners, dependents and content of an object. */
import { utf8 } from '../../../base/encoding/bytes';
import { isTrueAt, objectsAt, textAt } from '../../machinery/fields';
import { groupResourceName, type JsonObject, type KubernetesObject } from '../../machinery/object';
import type { KvResource } from '../../storage';
import { refOf, storedKey, type Location } from './catalog';
import { decodeStates } from './change';
import type { Dependent, Owner } from './contract';
import { stateAt } from './revisions';
import { scan, type ScanContext } from './scan';

const SAMPLE_SIZE = 100;

/** A number of objects, and the first of them. */
export class Sample {
  readonly first: Dependent[] = [];
  count = 0;

  add(location: Location, facts?: Pick<Dependent, 'phase'>): void {
    if (++this.count <= SAMPLE_SIZE) this.first.push({ ...refOf(location), ...facts });
  }
}

/** Looks up each owner reference. */
export async function findOwners(context: ScanContext, object: KubernetesObject): Promise<Owner[]> {
  const owners: Owner[] = [];
  for (const reference of objectsAt(object, 'metadata', 'ownerReferences')) {
    const owner = await findOwner(context, reference, object.metadata.namespace ?? '');
    owners.push({ ...owner, controller: isTrueAt(reference, 'controller') });
  }
  return owners;
}

async function findOwner(
  { catalog, resources, signal }: ScanContext,
  reference: JsonObject,
  namespace: string,
): Promise<Omit<Owner, 'controller'>> {
  const kind = textAt(reference, 'kind');
  const name = textAt(reference, 'name');
  const definition = resources.ofKind(textAt(reference, 'apiVersion'), kind);
  const resource = catalog.ofSegment(definition?.keySegment);
  if (resource === undefined) return { resource: '', kind, namespace, name, state: 'unknown' };
  const location = { resource, path: resource.isNamespaced ? `${namespace}/${name}` : name };
  const current = await stateAt(storedKey(location), 0, signal);
  const { object, problem } = decodeStates(resource, { current });
  const ref = refOf(location);
  if (problem !== undefined) return { ...ref, state: 'unknown' };
  if (object?.metadata.uid !== textAt(reference, 'uid')) return { ...ref, state: 'missing' };
  const isTerminating = textAt(object, 'metadata', 'deletionTimestamp') !== '';
  return { ...ref, state: isTerminating ? 'terminating' : 'exists' };
}

/** Scans for dependents: the garbage collector's graph may be off, or on another API server. */
export async function findDependents(
  context: ScanContext,
  { metadata: { uid = '', namespace = '' } }: KubernetesObject,
): Promise<{ readonly all: Sample; readonly blocking: Sample }> {
  const found = { all: new Sample(), blocking: new Sample() };
  const uidBytes = utf8(JSON.stringify(uid));
  for (const resource of context.catalog.all()) {
    if (namespace !== '' && !resource.isNamespaced) continue;
    await scan(context, { resource, namespace }, (candidate) => {
      if (!candidate.includes(uidBytes)) return;
      const references = objectsAt(candidate.object, 'metadata', 'ownerReferences');
      const reference = references.find((each) => each['uid'] === uid);
      if (reference === undefined) return;
      const location = { resource, path: candidate.path };
      const isPod = groupResourceName(resource.resource) === 'pods';
      found.all.add(location, isPod ? { phase: textAt(candidate.object, 'status', 'phase') } : {});
      if (isTrueAt(reference, 'blockOwnerDeletion')) found.blocking.add(location);
    });
  }
  return found;
}

/** The objects in a namespace or of a CRD, by resource. Nothing else has content. */
export async function findContent(
  context: ScanContext,
  { resource: container, path: name }: Location,
): Promise<ReadonlyMap<string, Sample>> {
  const nameOf = ({ resource }: KvResource): string => groupResourceName(resource);
  const isNamespace = nameOf(container) === 'namespaces';
  const isCrd = nameOf(container) === 'customresourcedefinitions.apiextensions.k8s.io';
  const contained = context.catalog
    .all()
    .filter((each) => (isNamespace && each.isNamespaced) || (isCrd && nameOf(each) === name));
  const content = new Map<string, Sample>();
  for (const resource of contained) {
    const sample = new Sample();
    const namespace = isNamespace ? name : '';
    await scan(context, { resource, namespace }, ({ path }) => sample.add({ resource, path }));
    if (sample.count > 0) content.set(nameOf(resource), sample);
  }
  return content;
}
