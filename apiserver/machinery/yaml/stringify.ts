/** Writes YAML that Kubernetes' parser and standard ones all read back as the same value. */
import { DEFAULT_SCHEMA, dump, Type } from '../../../base/bundled/js-yaml';
import type { Work } from '../../../base/async/scheduler';
import { JsonNumber, type Json, type JsonObject } from '../object';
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

/** The text of a list in Kubernetes' layout, with a step for each of its `items`. */
export function* stringifyYamlList(list: JsonObject): Work<string> {
  const label = 'items:\n';
  let text = '';
  for (const name of Object.keys(list).sort()) {
    const value = list[name];
    if (name !== 'items' || !Array.isArray(value) || value.length === 0) {
      text += stringifyYaml({ [name]: value }, 'kubernetes');
      continue;
    }
    text += label;
    for (const item of value) {
      yield;
      text += stringifyYaml({ items: [item] }, 'kubernetes').slice(label.length);
    }
  }
  return text;
}
