/** What an undelete must know of stored Kubernetes objects: their keys, metadata and order. */
import { listAt, textAt } from '../../apiserver/machinery/fields';
import type { Json } from '../../apiserver/machinery/object';
import { FieldReader, isProtobuf } from '../../apiserver/schema';
import { equalBytes, keyAfter, prefixRangeEnd, utf8 } from '../../base/encoding/bytes';
import type { KeyRange, KeyValue } from '../../store';
import { isInRange, overlapping } from '../../store/key-range';

/** The keys to restore: those of `range`, and of `namespace` or `crd` if that is set. */
export interface Scope {
  readonly range: KeyRange;
  /** The prefix of Kubernetes' keys, such as `/registry/`. */
  readonly registry: string;
  readonly namespace?: string | undefined;
  /** A CustomResourceDefinition's name, such as `widgets.example.com`. */
  readonly crd?: string | undefined;
}

/** The Namespace or CRD of a scope, whose deletion takes all its other keys. */
export interface Parent {
  readonly key: string;
  /** For messages, such as `Namespace shop`. */
  readonly title: string;
}

type Pair = Pick<KeyValue, 'key' | 'value'>;

interface Metadata {
  readonly uid: string;
  readonly ownerUids: readonly string[];
  /** In the order of `ownerUids`. */
  readonly ownerNames: readonly string[];
  readonly isTerminating: boolean;
  readonly isEncrypted?: boolean;
  /** Only of JSON, in which custom objects are stored. */
  readonly apiVersion?: string;
  /** Whether it has the label of the APIServices that kube-apiserver registers by itself. */
  readonly isAutoManaged?: boolean;
  /** For keelson's claim on a cluster IP or node port: the namespace of its Service. */
  readonly parentNamespace?: string;
}

const ENCRYPTED: Metadata = {
  uid: '',
  ownerUids: [],
  ownerNames: [],
  isTerminating: false,
  isEncrypted: true,
};

/** The resources of the claims on cluster IPs and node ports. */
const CLAIM = /^(ipaddresses|ranges)\//;

const AUTO_MANAGED = 'kube-aggregator.kubernetes.io/automanaged';
const SERVICES = 'services/specs/';
const CRDS = 'apiextensions.k8s.io/customresourcedefinitions/';
/** The built-in groups whose keys have the form of a custom resource's. */
const BUILTIN_GROUPS = ['apiextensions.k8s.io', 'apiregistration.k8s.io'];
/** Kubernetes' controllers keep these in every namespace. */
const STANDARD = /^(configmaps\/[^/]+\/kube-root-ca\.crt|serviceaccounts\/[^/]+\/default)$/;

function pathOf({ registry }: Scope, { key }: Pick<Pair, 'key'>): string {
  const text = Buffer.from(key).toString();
  return text.startsWith(registry) ? text.slice(registry.length) : '';
}

/** Undefined for a key or a prefix. */
export function parentOf(scope: Scope): Parent | undefined {
  const { registry, namespace, crd } = scope;
  if (crd !== undefined) return { key: crdKeyOf(scope, crd), title: `CRD ${crd}` };
  if (namespace === undefined) return undefined;
  return { key: `${registry}namespaces/${namespace}`, title: `Namespace ${namespace}` };
}

/** The key of the CRD with this name. */
export function crdKeyOf({ registry }: Scope, crd: string): string {
  return `${registry}${CRDS}${crd}`;
}

/** Whether a key is a CRD's. */
export function isCrd(scope: Scope, key: Uint8Array): boolean {
  return pathOf(scope, { key }).startsWith(CRDS);
}

/** Whether a key is a Namespace's. */
export function isNamespace(scope: Scope, key: Uint8Array): boolean {
  return pathOf(scope, { key }).startsWith('namespaces/');
}

/** The keys of all objects of a key's resource. Undefined outside of Kubernetes' keys. */
export function resourceRange(scope: Scope, key: Uint8Array): KeyRange | undefined {
  const [path] = /^(services\/|[^/]*\.[^/]*\/)?[^/]+\//.exec(pathOf(scope, { key })) ?? [];
  if (path === undefined) return undefined;
  const start = utf8(`${scope.registry}${path}`);
  return { start, end: prefixRangeEnd(start) };
}

/** The name of the CRD that a key would belong to. */
export function crdOfObject(scope: Scope, key: Uint8Array): string | undefined {
  const [group = '', plural, name] = pathOf(scope, { key }).split('/');
  const isCustom = group.includes('.') && !BUILTIN_GROUPS.includes(group);
  return isCustom && name !== undefined ? `${plural}.${group}` : undefined;
}

/** Whether an API server may serve a pair, even one with another prefix than the scope's. */
export function mayBeObject(scope: Scope, pair: Pair): boolean {
  return pathOf(scope, pair) !== '' || metadataOf({ ...scope, registry: '' }, pair) !== undefined;
}

/** Whether a pair is the scope's parent. */
export function isParent(scope: Scope, pair: Pair): boolean {
  return parentOf(scope)?.key === Buffer.from(pair.key).toString();
}

/** Whether a pair of the scope's range also belongs to its parent, if it has one. */
export function isInScope(scope: Scope, pair: Pair): boolean {
  if ((scope.namespace ?? scope.crd) === undefined || isParent(scope, pair)) return true;
  const path = pathOf(scope, pair);
  if (scope.crd !== undefined) return path.startsWith(objectsPathOf(scope.crd));
  const namespace = CLAIM.test(path) ? metadataOf(scope, pair)?.parentNamespace : namespaceOf(path);
  return namespace === scope.namespace;
}

/** The objects of `widgets.example.com` are below `example.com/widgets/`. */
function objectsPathOf(crd: string): string {
  const [plural, ...group] = crd.split('.');
  return `${group.join('.')}/${plural}/`;
}

/** A range with all of the scope's keys, apart from its parent. */
export function objectsRange({ range, registry, crd }: Scope): KeyRange {
  if (crd === undefined) return range;
  const start = utf8(`${registry}${objectsPathOf(crd)}`);
  return { start, end: prefixRangeEnd(start) };
}

/** The name of the CRD with this key, if the scope leaves out its objects. */
export function crdWithoutObjects(scope: Scope, key: Uint8Array): string | undefined {
  const path = pathOf(scope, { key });
  if (!path.startsWith(CRDS)) return undefined;
  const crd = path.slice(CRDS.length);
  return isInRange(objectsRange({ ...scope, crd }).start, scope.range) ? undefined : crd;
}

/** Like {@link isInScope}, but also true if only the value can tell. */
export function mayBeInScope(scope: Scope, key: Uint8Array): boolean {
  return isClaim(scope, key) || isInScope(scope, { key, value: Uint8Array.of() });
}

/** The namespace in the path of a key below the registry. */
export function namespaceOf(path: string): string | undefined {
  const [first = '', ...rest] = path.split('/');
  const names = first.includes('.') || first === 'services' ? rest.slice(1) : rest;
  return names.length === 2 && !CLAIM.test(path) ? names[0] : undefined;
}

/** The key of the Namespace that an object is in. */
export function namespaceKeyOf(scope: Scope, pair: Pair): Uint8Array | undefined {
  const namespace = metadataOf(scope, pair) && namespaceOf(pathOf(scope, pair));
  return namespace === undefined ? undefined : utf8(`${scope.registry}namespaces/${namespace}`);
}

/** Whether the scope is one key. */
export function isSingleKey({ range: { start, end } }: Scope): boolean {
  return end !== undefined && equalBytes(end, keyAfter(start));
}

/** All of Kubernetes' keys. */
export function registryRange({ registry }: Scope): KeyRange {
  return { start: utf8(registry), end: prefixRangeEnd(utf8(registry)) };
}

/** Whether some of the scope's keys are Kubernetes'. */
export function hasObjects(scope: Scope): boolean {
  return overlapping([scope.range], registryRange(scope)).length > 0;
}

/** Whether all of the scope's keys are Kubernetes'. */
export function hasOnlyObjects({ range, registry }: Scope): boolean {
  return Buffer.from(range.start).toString().startsWith(registry);
}

/** Whether a pair is an object with a `deletionTimestamp`. */
export function isTerminating(scope: Scope, pair: Pair): boolean {
  return metadataOf(scope, pair)?.isTerminating === true;
}

/** Whether a key is an Event's, which expires by design. */
export function isEvent(scope: Scope, key: Uint8Array): boolean {
  return pathOf(scope, { key }).startsWith('events/');
}

/** Whether a key is one that controllers delete and replace as a matter of course. */
export function isReplaceable(scope: Scope, key: Uint8Array): boolean {
  const path = pathOf(scope, { key });
  return (
    /^(events|leases|pods|endpointslices|services\/endpoints)\//.test(path) ||
    isStandard(scope, key)
  );
}

/** Whether a controller creates the key again as soon as it is deleted. */
export function isStandard(scope: Scope, key: Uint8Array): boolean {
  return STANDARD.test(pathOf(scope, { key }));
}

/** Whether an object is one that Kubernetes' own controllers create. */
export function isControllerMade(scope: Scope, pair: Pair): boolean {
  const path = pathOf(scope, pair);
  if (path.startsWith('apiregistration.k8s.io/')) {
    return metadataOf(scope, pair)?.isAutoManaged === true;
  }
  const isWorkload = /^(pods|replicasets|controllerrevisions)\//.test(path);
  if (!isWorkload) return isReplaceable(scope, pair.key);
  return (metadataOf(scope, pair)?.ownerUids.length ?? 0) > 0;
}

/** Whether a key is a claim on a cluster IP or node port. */
export function isClaim(scope: Scope, key: Uint8Array): boolean {
  return CLAIM.test(pathOf(scope, { key }));
}

/** Whether a key is a Service's. */
export function isService(scope: Scope, key: Uint8Array): boolean {
  return pathOf(scope, { key }).startsWith(SERVICES);
}

/** The `NAMESPACE/NAME` of a Service's key. */
export function servicePathOf(scope: Scope, key: Uint8Array): string {
  return pathOf(scope, { key }).slice(SERVICES.length);
}

/** The keys of all Services, also outside the scope. */
export function servicesRange({ registry }: Scope): KeyRange {
  const start = utf8(`${registry}${SERVICES}`);
  return { start, end: prefixRangeEnd(start) };
}

/** Reads JSON, and protobuf of any kind or release. Undefined if the pair is not an object. */
export function metadataOf(scope: Scope, pair: Pair): Metadata | undefined {
  if (pathOf(scope, pair) === '') return undefined;
  const value = Buffer.from(pair.value.buffer, pair.value.byteOffset, pair.value.length);
  if (value.toString('latin1', 0, 8) === 'k8s:enc:') return ENCRYPTED;
  try {
    const found = isProtobuf(value) ? ofProtobuf(value) : ofJson(JSON.parse(String(value)) as Json);
    return found.uid === '' ? undefined : found;
  } catch {
    return undefined;
  }
}

function ofJson(object: Json): Metadata {
  return {
    uid: textAt(object, 'metadata', 'uid'),
    apiVersion: textAt(object, 'apiVersion'),
    ownerUids: listAt(object, 'metadata', 'ownerReferences').map((each) => textAt(each, 'uid')),
    ownerNames: listAt(object, 'metadata', 'ownerReferences').map((each) => textAt(each, 'name')),
    isTerminating: textAt(object, 'metadata', 'deletionTimestamp') !== '',
    isAutoManaged: textAt(object, 'metadata', 'labels', AUTO_MANAGED) !== '',
    parentNamespace: textAt(object, 'spec', 'parentRef', 'namespace'),
  };
}

/** The envelope's field 2 is the object, whose field 1 is its ObjectMeta. */
function ofProtobuf(value: Uint8Array): Metadata {
  const metadata = fields(fields([value.subarray(4)], 2), 1);
  return {
    uid: fields(metadata, 5).join(),
    ownerUids: fields(fields(metadata, 13), 4).map(String),
    ownerNames: fields(fields(metadata, 13), 3).map(String),
    isTerminating: fields(metadata, 9).length > 0,
    isAutoManaged: fields(fields(metadata, 11), 1).map(String).includes(AUTO_MANAGED),
  };
}

/** The values of a protobuf field that is a text or a message. */
export function fields(messages: readonly Uint8Array[], number: number): Buffer[] {
  const found: Buffer[] = [];
  for (const reader of messages.map((each) => new FieldReader(each))) {
    while (reader.next()) if (reader.number === number) found.push(Buffer.from(reader.bytes()));
  }
  return found;
}

/**
 * Keys are written in stages, and a dependent's follows that of its owners. An owner that cannot be
 * seen may be among the encrypted objects. Namespaces are last: until then the API server creates
 * nothing in them, so no controller can put a new object in the place of one that is yet to return.
 */
export const STAGES = { definition: 0, plain: 1, encrypted: 100, namespace: 200 } as const;

/** An object's owners, and the stage that it would have without them. */
export interface Place {
  readonly stage: number;
  readonly ownerUids: readonly string[];
}

export function placeOf(scope: Scope, pair: Pair): Place & { readonly uid?: string } {
  const object = metadataOf(scope, pair);
  const path = pathOf(scope, pair);
  if (object === undefined) return { stage: STAGES.plain, ownerUids: [] };
  if (path.startsWith('namespaces/')) return { ...object, stage: STAGES.namespace };
  if (path.startsWith('apiextensions.k8s.io/')) return { ...object, stage: STAGES.definition };
  return { ...object, stage: object.isEncrypted === true ? STAGES.encrypted : STAGES.plain };
}

/** `owners` has each planned owner by its uid. The bound on the depth ends a cycle. */
export function stageOf(place: Place, owners: ReadonlyMap<string, Place | undefined>): number {
  let { stage, ownerUids } = place;
  for (let depth = 1; ownerUids.length > 0 && depth <= 32; depth++) {
    const found = ownerUids.map((uid) => owners.get(uid));
    for (const owner of found) stage = Math.max(stage, depth + (owner?.stage ?? STAGES.encrypted));
    ownerUids = [...new Set(found.flatMap((owner) => owner?.ownerUids ?? []))];
  }
  return stage;
}
