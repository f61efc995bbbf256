/**
 * Brings an object into a form that can be compared across runs. A value is replaced only for what
 * it is, or for its kind and path. The name of a field alone says nothing: `zone` may be anything.
 */
import { objectAt, textAt, withoutFields } from '../../../apiserver/machinery/fields';
import { isJsonArray, isJsonObject } from '../../../apiserver/machinery/json';
import type { Json, JsonObject, KubernetesObject } from '../../../apiserver/machinery/object';
import type { Aliases } from './aliases';

/** What {@link normalize} needs of {@link Aliases}. */
export type ValueAliases = Pick<Aliases, 'text' | 'port'>;

/** Where a value is. `path` starts with the kind, and has `[]` for any item of a list. */
interface Place {
  readonly path: string;
  readonly aliases: ValueAliases;
}

/** Metadata fields that identify the object, or count its writes. */
const METADATA_DROPPED = [
  'name',
  'generateName',
  'uid',
  'resourceVersion',
  'generation',
  'managedFields',
];

const TRIGGER_TIME = 'metadata.annotations.endpoints.kubernetes.io/last-change-trigger-time';

/** Fields that are not compared, because their presence depends on the order of writes. */
const FIELDS_DROPPED = new Set([`Endpoints.${TRIGGER_TIME}`, `EndpointSlice.${TRIGGER_TIME}`]);

/** A condition keeps the generation at which it last changed, which depends on timing. */
const NESTED_GENERATION = /^\w+\.status\..+\.observedGeneration$/;

/** Fields that follow from the scheduler's choice of a Node: only their presence is compared. */
const PLACEMENT = new Set([
  'Pod.spec.nodeName',
  'Pod.metadata.labels.topology.kubernetes.io/zone',
  'PersistentVolumeClaim.metadata.annotations.volume.kubernetes.io/selected-node',
  'Endpoints.subsets[].addresses[].nodeName',
  'Endpoints.subsets[].notReadyAddresses[].nodeName',
  'EndpointSlice.endpoints[].nodeName',
  'EndpointSlice.endpoints[].zone',
  'EndpointSlice.endpoints[].hints.forNodes',
  'EndpointSlice.endpoints[].hints.forZones',
]);

/** The paths at which `{}` equals an absent field, as clients differ. Elsewhere it can mean all. */
const EMPTY_IS_ABSENT = /^\w+\.status$|\.metadata(\.labels|\.annotations)?$/;

/** Replaces what varies by nature, and makes the order of lists irrelevant. */
export function normalize(object: KubernetesObject, aliases: ValueAliases): JsonObject {
  const metadata = withoutFields(object.metadata, ...METADATA_DROPPED);
  const normal = normalizeMap({ ...object, metadata }, { path: object.kind ?? '', aliases });
  const observed = objectAt(object, 'status')['observedGeneration'];
  if (observed === undefined) return normal;
  const observedGeneration = observed === object.metadata.generation ? '<current>' : '<outdated>';
  return { ...normal, status: { ...objectAt(normal, 'status'), observedGeneration } };
}

function normalizeValue(value: Json, { path, aliases }: Place): Json {
  if (PLACEMENT.has(path)) return '<placement>';
  if (typeof value === 'string') {
    return /resourceVersion$/i.test(path) && /^\d+$/.test(value)
      ? '<resourceVersion>'
      : aliases.text(value);
  }
  if (typeof value === 'number') return /port[^.]*$/i.test(path) ? aliases.port(value) : value;
  if (isJsonObject(value)) return normalizeMap(value, { path, aliases });
  if (!isJsonArray(value)) return value;
  const place = { path: `${path}[]`, aliases };
  const items = sortedByText(value.map((item) => normalizeValue(item, place)));
  if (items.length === 0 || !items.every(isJsonObject)) return items;
  const keys = ['name', 'type']
    .map((field) => items.map((item) => textAt(item, field)))
    .find((each) => !each.includes('') && new Set(each).size === items.length);
  return Object.fromEntries(items.map((item, index) => [`[${keys?.[index] ?? index}]`, item]));
}

function normalizeMap(map: JsonObject, { path: parent, aliases }: Place): JsonObject {
  const entries = Object.entries(map).flatMap(([key, raw = null]) => {
    const path = `${parent}.${key}`;
    if (FIELDS_DROPPED.has(path) || NESTED_GENERATION.test(path)) return [];
    const value = normalizeValue(raw, { path, aliases });
    return isAbsent(value, path) ? [] : [[aliases.text(key), value] as const];
  });
  // Keys such as the names of two Pods can have one alias.
  const counts = new Map<string, number>();
  return Object.fromEntries(
    sortedByText(entries).map(([key, value]) => {
      const count = (counts.get(key) ?? 0) + 1;
      counts.set(key, count);
      return [count === 1 ? key : `${key} #${count}`, value];
    }),
  );
}

/** Go clients write an empty list as `null`, as `[]` or not at all. */
function isAbsent(value: Json, path: string): boolean {
  if (isJsonArray(value)) return value.length === 0;
  if (!isJsonObject(value)) return value === null;
  return Object.keys(value).length === 0 && EMPTY_IS_ABSENT.test(path);
}

function sortedByText<Item>(items: readonly Item[]): readonly Item[] {
  return items
    .map((item) => ({ item, text: JSON.stringify(item) }))
    .sort((a, b) => Number(a.text > b.text) - Number(a.text < b.text))
    .map(({ item }) => item);
}
