/** What an undelete must know of stored Kubernetes objects: their keys, metadata and order. */
import { listAt, textAt } from '../../apiserver/machinery/fields';
import type { Json } from '../../apiserver/machinery/object';
import { FieldReader, isProtobuf } from '../../apiserver/schema';
import type { KeyRange, KeyValue } from '../../store';

/** The keys to restore: those of `range`, and of `namespace` if that is set. */
export interface Scope {
  readonly range: KeyRange;
  /** The prefix of Kubernetes' keys, such as `/registry/`. */
  readonly registry: string;
  readonly namespace?: string | undefined;
}

type Pair = Pick<KeyValue, 'key' | 'value'>;

interface Metadata {
  readonly uid: string;
  readonly ownerUids: readonly string[];
  readonly isTerminating: boolean;
  readonly isEncrypted?: boolean;
  /** For keelson's claim on a cluster IP or node port: the namespace of its Service. */
  readonly parentNamespace?: string;
}

const ENCRYPTED: Metadata = { uid: '', ownerUids: [], isTerminating: false, isEncrypted: true };

function pathOf({ registry }: Scope, { key }: Pair): string {
  const text = Buffer.from(key).toString();
  return text.startsWith(registry) ? text.slice(registry.length) : '';
}

/** Whether a pair is the scope's own Namespace object. */
export function isOwnNamespace(scope: Scope, pair: Pair): boolean {
  return scope.namespace !== undefined && pathOf(scope, pair) === `namespaces/${scope.namespace}`;
}

/** Whether a pair of the scope's range also belongs to its namespace, if it has one. */
export function isInScope(scope: Scope, pair: Pair): boolean {
  if (scope.namespace === undefined || isOwnNamespace(scope, pair)) return true;
  const [first = '', ...rest] = pathOf(scope, pair).split('/');
  if (first === 'ipaddresses' || first === 'ranges') {
    return metadataOf(scope, pair)?.parentNamespace === scope.namespace;
  }
  const names = first.includes('.') || first === 'services' ? rest.slice(1) : rest;
  return names.length === 2 && names[0] === scope.namespace;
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
    ownerUids: listAt(object, 'metadata', 'ownerReferences').map((each) => textAt(each, 'uid')),
    isTerminating: textAt(object, 'metadata', 'deletionTimestamp') !== '',
    parentNamespace: textAt(object, 'spec', 'parentRef', 'namespace'),
  };
}

/** The envelope's field 2 is the object, whose field 1 is its ObjectMeta. */
function ofProtobuf(value: Uint8Array): Metadata {
  const metadata = fields(fields([value.subarray(4)], 2), 1);
  return {
    uid: fields(metadata, 5).join(),
    ownerUids: fields(fields(metadata, 13), 4).map(String),
    isTerminating: fields(metadata, 9).length > 0,
  };
}

function fields(messages: readonly Uint8Array[], number: number): Buffer[] {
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

/** `owners` has the owners of each planned object that is itself an owner. */
export function stageOf(
  scope: Scope,
  pair: Pair,
  owners: ReadonlyMap<string, readonly string[] | undefined>,
): number {
  const metadata = metadataOf(scope, pair);
  if (metadata === undefined) return STAGES.plain;
  if (pathOf(scope, pair).startsWith('namespaces/')) return STAGES.namespace;
  if (pathOf(scope, pair).startsWith('apiextensions.k8s.io/')) return STAGES.definition;
  let stage: number = metadata.isEncrypted === true ? STAGES.encrypted : STAGES.plain;
  // The bound on the depth ends a cycle of owners.
  for (let depth = 1, uids = metadata.ownerUids; uids.length > 0 && depth <= 32; depth++) {
    const isSeen = uids.every((uid) => owners.get(uid) !== undefined);
    stage = Math.max(stage, depth + (isSeen ? STAGES.plain : STAGES.encrypted));
    uids = [...new Set(uids.flatMap((uid) => owners.get(uid) ?? []))];
  }
  return stage;
}
