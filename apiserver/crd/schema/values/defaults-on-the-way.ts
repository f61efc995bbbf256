/** Defaults that decide the value of one field. */
import type { Json } from '../../../machinery/object';
import type { StructuralSchema } from '../../../schema';

/** The defaults of the field at a dotted path, and of each of its ancestors. */
export function defaultsOnTheWay(schema: StructuralSchema, path: string): readonly Json[] {
  let current: StructuralSchema | undefined = schema;
  return path.split('.').map((name) => {
    current = current?.properties?.[name];
    return current?.default ?? null;
  });
}
