/** Infers who made a write from `managedFields`. The store does not record the writer. */
import { listAt, objectAt, objectsAt, textAt, valueAt } from '../../machinery/fields';
import { isJsonObject, parseJsonText, sameJson } from '../../machinery/json';
import type { Json, JsonObject } from '../../machinery/object';

/** Entries that the server adds during another manager's write. */
const SYNTHETIC = ['ancient-changes', 'before-first-apply', 'kubectl-last-applied'];
const IDENTITY = ['manager', 'operation', 'subresource', 'apiVersion'];

/** The writer's entry. Undefined rather than a guess: an update that only removes leaves none. */
export function writerEntry(
  previous: JsonObject | undefined,
  object: JsonObject | undefined,
): JsonObject | undefined {
  const before = entriesOf(previous);
  const entries = entriesOf(object);
  const touched = entries.filter((entry) => {
    const old = before.find((each) => IDENTITY.every((field) => each[field] === entry[field]));
    return old === undefined || textAt(old, 'time') < textAt(entry, 'time');
  });
  if (touched.length === 1) return touched[0];
  // Times have whole seconds. Within one, the writer is the owner of the changed fields.
  const owners = entries.filter((each) => ownsChange(objectAt(each, 'fieldsV1'), previous, object));
  return owners.length === 1 ? owners[0] : undefined;
}

function entriesOf(object: JsonObject | undefined): readonly JsonObject[] {
  const entries = objectsAt(object, 'metadata', 'managedFields');
  return entries.filter((entry) => !SYNTHETIC.includes(textAt(entry, 'manager')));
}

function ownsChange(fields: JsonObject, old: Json | undefined, now: Json | undefined): boolean {
  if (now === undefined || sameJson(old, now)) return false;
  const steps = Object.keys(fields);
  // Owning a map does not mean owning the keys that others put into it.
  if (steps.length === 0) return old === undefined || !isJsonObject(now);
  return steps.some((step) =>
    ownsChange(objectAt(fields, step), follow(old, step), follow(now, step)),
  );
}

/** One step of a FieldsV1 path: `f:` a field, `k:` a list item by its keys, `v:` by its value. */
function follow(value: Json | undefined, step: string): Json | undefined {
  if (step.startsWith('f:')) return valueAt(value, step.slice(2));
  if (!/^[kv]:/.test(step)) return undefined;
  const parsed = parseJsonText(step.slice(2));
  if (parsed.kind === 'invalid') return undefined;
  if (step.startsWith('v:')) return listAt(value).find((item) => sameJson(item, parsed.value));
  const keys = Object.entries(objectAt(parsed.value));
  return objectsAt(value).find((item) => keys.every(([name, key]) => sameJson(item[name], key)));
}
