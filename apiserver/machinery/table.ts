/**
 * Tables: what `kubectl get` prints (K36). A printer turns one object into cells; this file puts
 * the cells into `meta.k8s.io/v1` Table documents and one-row tables for watch events. Pure: the
 * caller says what time it is, since ages are rendered by the server.
 */
import { parseTrustedJson } from './json';
import type { Json, JsonObject, KubernetesObject, ObjectMeta } from './object';

/** Kubernetes' description of the column `Name`. */
export const NAME_DESCRIPTION =
  'Name must be unique within a namespace. Is required when creating resources, although some ' +
  'resources may allow a client to request the generation of an appropriate name ' +
  'automatically. Name is primarily intended for creation idempotence and configuration ' +
  'definition. Cannot be updated. More info: https://kubernetes.io/docs/concepts/overview/' +
  'working-with-objects/names#names';

/** Kubernetes' description of the column `Age`. */
export const AGE_DESCRIPTION =
  'CreationTimestamp is a timestamp representing the server time when this object was created. ' +
  'It is not guaranteed to be set in happens-before order across separate operations. Clients ' +
  'may not set this value. It is represented in RFC3339 form and is in UTC.';

/** One column of a table (K36). */
export interface TableColumn {
  readonly name: string;
  readonly type: 'string' | 'integer' | 'number' | 'boolean' | 'date';
  readonly format: string;
  readonly description: string;
  /** 0 is always shown, 1 with `-o wide`. */
  readonly priority: number;
}

/** One row's values, in the order of the columns. */
export type TableCells = readonly (string | number | boolean | null)[];

/** How the objects of one kind are printed. */
export interface TablePrinter {
  readonly columns: readonly TableColumn[];
  cells(object: KubernetesObject, nowMs: number): TableCells;
  /** The conditions of an object's row, if it has any. */
  conditions?(object: KubernetesObject): readonly JsonObject[] | undefined;
}

/** How much of the object a row carries (`includeObject`). */
export type TableObjectPolicy = 'Metadata' | 'None' | 'Object';

/** Version of `meta.k8s.io` that was negotiated. */
export type TableVersion = 'v1' | 'v1beta1';

/** An object, and the JSON that clients get, which also has the zero values of its type. */
export interface TableItem {
  readonly object: KubernetesObject;
  readonly json: Uint8Array;
}

/** The objects and options of one table. */
export interface TableRequest {
  readonly printer: TablePrinter;
  readonly objects: readonly TableItem[];
  /** List metadata (resourceVersion, continue, remainingItemCount), or `{}`-like for one object. */
  readonly metadata: JsonObject;
  readonly includeObject: TableObjectPolicy;
  readonly version: TableVersion;
  /** False for every watch event but the first. */
  readonly includeColumns: boolean;
  readonly nowMs: number;
}

export function tableOf(request: TableRequest): JsonObject {
  const rows = request.objects.map((object) => tableRow(request, object));
  return { ...tableHead(request), rows };
}

/** A `Table` document without its rows. */
export function tableHead(request: Omit<TableRequest, 'objects'>): JsonObject {
  const { printer, version, metadata, includeColumns } = request;
  const columnDefinitions: Json = includeColumns ? printer.columns.map(columnJson) : null;
  return { kind: 'Table', apiVersion: `meta.k8s.io/${version}`, metadata, columnDefinitions };
}

export function tableRow(
  { printer, includeObject, version, nowMs }: Omit<TableRequest, 'objects'>,
  item: TableItem,
): JsonObject {
  const { object } = item;
  const cells = printer.cells(object, nowMs);
  const conditions = printer.conditions?.(object);
  const row = conditions === undefined ? { cells } : { cells, conditions };
  if (includeObject === 'None') return { ...row, object: null };
  if (includeObject === 'Object') return { ...row, object: parseTrustedJson(item.json) };
  return { ...row, object: partialObjectMetadata(object, version) };
}

function columnJson(column: TableColumn): JsonObject {
  const { name, type, format, description, priority } = column;
  return { name, type, format, description, priority };
}

/** Kind, apiVersion and full metadata of an object (K37). */
export function partialObjectMetadata(object: KubernetesObject, version: TableVersion): JsonObject {
  return {
    kind: 'PartialObjectMetadata',
    apiVersion: `meta.k8s.io/${version}`,
    metadata: unversionedMetadata(object),
  };
}

/** Annotations that stand for fields which a version lacks, by `apiVersion/kind`. */
const FIELD_ANNOTATIONS: ReadonlyMap<string, RegExp> = new Map([
  ['apps/v1/DaemonSet', /^deprecated\.daemonset\.template\.generation$/],
  [
    'autoscaling/v1/HorizontalPodAutoscaler',
    /^autoscaling\.alpha\.kubernetes\.io\/(behavior|conditions|(current-)?metrics)$/,
  ],
]);

/** Whether the partial metadata of a kind may differ from its metadata. */
export function hidesAnnotations(type: {
  readonly apiVersion: string;
  readonly kind: string;
}): boolean {
  return FIELD_ANNOTATIONS.has(`${type.apiVersion}/${type.kind}`);
}

/** The metadata without {@link FIELD_ANNOTATIONS}, which Kubernetes' partial metadata lacks. */
function unversionedMetadata({
  apiVersion = '',
  kind = '',
  metadata,
}: KubernetesObject): ObjectMeta {
  const hidden = FIELD_ANNOTATIONS.get(`${apiVersion}/${kind}`);
  if (hidden === undefined) return metadata;
  const { annotations = {}, ...rest } = metadata;
  const kept = Object.entries(annotations).filter(([key]) => !hidden.test(key));
  return kept.length === 0 ? rest : { ...rest, annotations: Object.fromEntries(kept) };
}
