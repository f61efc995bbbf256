/** Renders an object as YAML, with sorted keys as kubectl does. */
import { DEFAULT_SCHEMA, dump, Type } from 'js-yaml';
import type { InspectedObject } from '../../apiserver/control/inspection/contract';
import { escapeBidiControls } from './format';

const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration';

const BIGINT = new Type('!bigint', {
  kind: 'scalar',
  resolve: () => false,
  predicate: (value: unknown) => typeof value === 'bigint',
  represent: String,
});
const SCHEMA = DEFAULT_SCHEMA.extend({ implicit: [BIGINT] });

/**
 * No lines for an absent object. Bookkeeping is what changes along with every real change:
 * `managedFields`, `resourceVersion` and kubectl's last-applied annotation.
 */
export function yamlLines(
  object: InspectedObject | undefined,
  showsBookkeeping: boolean,
): string[] {
  if (object === undefined) return [];
  const text = dump(showsBookkeeping ? object : withoutBookkeeping(object), {
    schema: SCHEMA,
    sortKeys: true,
    lineWidth: -1,
    noRefs: true,
  });
  return escapeBidiControls(text).split('\n').slice(0, -1);
}

function withoutBookkeeping(object: InspectedObject): InspectedObject {
  const metadata = omit(object['metadata'], ['managedFields', 'resourceVersion']);
  const annotations = omit(metadata['annotations'], [LAST_APPLIED]);
  metadata['annotations'] = Object.keys(annotations).length > 0 ? annotations : undefined;
  return { ...object, metadata };
}

function omit(record: unknown, keys: readonly string[]): Record<string, unknown> {
  return Object.fromEntries(Object.entries(record ?? {}).filter(([key]) => !keys.includes(key)));
}
