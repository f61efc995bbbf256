/** The parts of faults that depend on what a write is about to store. */
import { isJsonObject, sameJson } from '../../machinery/json';
import type { Json } from '../../machinery/object';
import type { Kv } from '../../../store/index';
import { translated, type PendingWrite } from '../../storage';
import type { WriteSelection } from './spec';

/** Whether the value at a dotted path differs. A key may contain dots, as annotations do. */
export function changesField(
  previous: Json | undefined,
  current: Json | undefined,
  path: string,
): boolean {
  const [before, after] = [previous, current].map((each) => (isJsonObject(each) ? each : {}));
  return Object.keys({ ...before, ...after }).some((key) =>
    path === key
      ? !sameJson(before?.[key], after?.[key])
      : path.startsWith(`${key}.`) &&
        changesField(before?.[key], after?.[key], path.slice(key.length + 1)),
  );
}

/** Whether a write that changes its object changes all the selected fields. */
export function isSelected(
  { changes = true }: WriteSelection,
  { previous, current }: PendingWrite,
): boolean {
  if (changes === true) return true;
  return changes.every((path) => changesField(previous?.object, current?.object, path));
}

/** Whether the write is a create that will fail because the name is taken. */
export async function isNameTaken(kv: Kv, write: PendingWrite): Promise<boolean> {
  if (write.previous !== undefined) return false;
  const { keyValue } = await translated(kv.get(write.resource.keys.keyOf(write.path)));
  return keyValue !== undefined;
}

/** Stores the object again as it is, which gives it a new resourceVersion. */
export async function rewriteObject(kv: Kv, { resource, path }: PendingWrite): Promise<void> {
  const { keyValue } = await translated(kv.get(resource.keys.keyOf(path)));
  if (keyValue === undefined) return;
  const { key, value, modRevision, leaseId } = keyValue;
  await translated(kv.optimisticPut(key, value, modRevision, { leaseId }));
}
