/** The `fieldPath` of a rule: `.spec.a`, or `.labels['a.b']` (k8s: ValidFieldPath). */
import type { StructuralSchema } from '../../../schema';

/** The path as errors show it, below its rule's schema; undefined if there is no such field. */
export function normalizedPath(schema: StructuralSchema, path: string): string | undefined {
  const step = /\.([^.[\]]+)|\['((?:[^'\\]|\\.)+)'\]/y;
  let current: StructuralSchema = schema;
  let shown = '';
  while (step.lastIndex < path.length) {
    const [, plain, quoted = ''] = step.exec(path) ?? [];
    const name = plain ?? quoted.replace(/\\(.)/g, '$1');
    if (name === '') return undefined;
    const { properties, additionalProperties: values } = current;
    const own = properties !== undefined && Object.hasOwn(properties, name);
    const next = own ? properties[name] : properties === undefined ? values : undefined;
    if (typeof next !== 'object') return undefined;
    if (own) shown += shown === '' ? name : `.${name}`;
    else shown += `[${name}]`;
    current = next;
  }
  return shown;
}
