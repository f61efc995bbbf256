/**
 * Kubernetes compares quantities by value: changing `1Gi` to `1073741824` is stored, but raises no
 * generation and changes no immutable field. Respelling the old object once lets every rule
 * compare plain JSON.
 */
import { isJsonArray, isJsonObject } from '../machinery/json';
import type { Json } from '../machinery/object';
import { parseQuantity } from '../machinery/quantity';
import type { GoType } from './go-types';

/** `old` with each quantity spelled as `current` spells it, where the two are equal. */
export function respellQuantities(type: GoType, old: Json, current: Json | undefined): Json {
  if (old === current) return old;
  if (type.kind === 'quantity' && typeof old === 'string' && typeof current === 'string') {
    return parseQuantity(old)?.nanos === parseQuantity(current)?.nanos ? current : old;
  }
  if (type.kind === 'slice' && isJsonArray(old) && isJsonArray(current)) {
    const items = old.map((item, index) => respellQuantities(type.item, item, current[index]));
    return items.every((item, index) => item === old[index]) ? old : items;
  }
  if (type.kind !== 'struct' && type.kind !== 'map') return old;
  if (!isJsonObject(old) || !isJsonObject(current)) return old;
  let draft: Record<string, Json | undefined> | undefined;
  for (const [name, value] of Object.entries(old)) {
    const valueType = type.kind === 'map' ? type.item : type.byName.get(name)?.type;
    if (valueType === undefined || value === undefined) continue;
    const respelled = respellQuantities(valueType, value, current[name]);
    if (respelled !== value) (draft ??= { ...old })[name] = respelled;
  }
  return draft ?? old;
}
