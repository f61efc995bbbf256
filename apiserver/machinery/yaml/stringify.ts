/** Writes YAML that Kubernetes' parser and standard ones all read back as the same value. */
import { DEFAULT_SCHEMA, dump, Type } from 'js-yaml';
import { JsonNumber, type Json } from '../object';
import { resolvePlain } from './scalars';

/** Deeper values are written in brackets: indentation would multiply the size of the response. */
const BLOCK_DEPTH_MAX = 40;

const SCHEMA = DEFAULT_SCHEMA.extend({
  implicit: [
    new Type('!kubernetes', {
      kind: 'scalar',
      // A string that matches is quoted. Inside brackets, Kubernetes ends a plain one at a `?`.
      resolve: (text: string) => resolvePlain(text) !== text || /^:|\?/.test(text),
      instanceOf: JsonNumber,
      represent: (value) => (value as JsonNumber).text,
    }),
  ],
});

/** Returns the YAML text of a value. Kubernetes' layout sorts keys and does not indent lists. */
export function stringifyYaml(value: Json, layout: 'asGiven' | 'kubernetes' = 'asGiven'): string {
  return dump(value, {
    sortKeys: layout === 'kubernetes',
    noArrayIndent: layout === 'kubernetes',
    schema: SCHEMA,
    flowLevel: BLOCK_DEPTH_MAX,
    lineWidth: -1,
    noRefs: true,
    quotingType: '"',
  });
}
