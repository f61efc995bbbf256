/**
 * Field selectors (K24): text to requirements, and the values of fields in an object. Which fields
 * exist is a closed list per resource; anything else is a 400.
 */
import { goQuote } from './go-quote';
import { goSorted } from './go-sort';
import { dnsLabelProblems } from './name-validation';
import type { Json, KubernetesObject } from './object';
import { badRequest } from './status';

/** One term of a field selector. All terms must hold. */
export interface FieldRequirement {
  readonly field: string;
  readonly operator: 'equal' | 'notEqual';
  readonly value: string;
}

/** A field that selectors of a resource may name. */
export interface SelectableField {
  readonly name: string;
  /** Whether the watch cache keeps an index of it (K23). */
  readonly isIndexed: boolean;
  /**
   * Whether Kubernetes has that index too. It then knows that no selected object follows a first
   * page, and sends no `continue` token.
   */
  readonly isIndexedUpstream?: boolean;
  /** The field of an object as text; empty if absent. */
  valueOf(object: KubernetesObject): string;
}

/** Splits at unescaped commas, keeping the escapes. */
function splitTerms(text: string): string[] {
  const terms: string[] = [];
  let start = 0;
  for (let at = 0; at < text.length; at++) {
    if (text[at] === '\\') at += 1;
    else if (text[at] === ',') {
      terms.push(text.slice(start, at));
      start = at + 1;
    }
  }
  terms.push(text.slice(start));
  return terms.filter((term) => term !== '');
}

function unescape(text: string): string {
  let value = '';
  for (let at = 0; at < text.length; at++) {
    const char = text.charAt(at);
    if (char === '\\') {
      at += 1;
      const escaped = text.charAt(at);
      if (escaped !== '\\' && escaped !== ',' && escaped !== '=') {
        throw badRequest(`invalid field selector: invalid escape sequence: \\${escaped}`);
      }
      value += escaped;
    } else if (char === ',' || char === '=') {
      const code = String(char.charCodeAt(0));
      throw badRequest(`invalid field selector: unescaped character in value: ${code}`);
    } else {
      value += char;
    }
  }
  return value;
}

/** The message for a field that a kind does not offer. */
export type UnknownFieldText = (field: string) => string;

/** Kubernetes' message for a built-in kind that has no fields of its own. */
export const onlyMetadataText: UnknownFieldText = (field) =>
  `${goQuote(field)} is not a known field selector: only "metadata.name", "metadata.namespace"`;

/** Throws a 400 for a field that is not in `selectable`. */
export function checkFieldsSelectable(
  terms: readonly FieldRequirement[],
  selectable: readonly SelectableField[],
  textOf: UnknownFieldText = (field) => `field label not supported: ${field}`,
): void {
  const unknown = terms.find(({ field }) => !selectable.some(({ name }) => name === field));
  if (unknown !== undefined) throw badRequest(textOf(unknown.field));
}

/** Parses a selector that may name any field; empty text selects everything. Throws a 400. */
export function parseFieldTerms(text: string): readonly FieldRequirement[] {
  return goSorted(splitTerms(text)).map((term): FieldRequirement => {
    const match = /^(.*?)(!=|==|=)(.*)$/s.exec(term);
    if (match === null) {
      throw badRequest(`invalid selector: '${text}'; can't understand '${term}'`);
    }
    const [, field = '', operator, right = ''] = match;
    const value = unescape(right);
    // Kubernetes ignores such a term, so a deletion by `$FIELD=$VALUE` could reach every object.
    if (field === '' && value === '') {
      throw badRequest(`invalid selector: '${text}'; a term has no field`);
    }
    return { field, operator: operator === '!=' ? 'notEqual' : 'equal', value };
  });
}

/**
 * The value that `fieldSelector=metadata.name=x` asks for: such a list is a point read (K5) and its
 * name counts for authorization (K27).
 */
export function exactName(fields: readonly FieldRequirement[]): string | undefined {
  const found = fields.find(
    ({ field, operator }) => field === 'metadata.name' && operator === 'equal',
  );
  return found?.value === '' ? undefined : found?.value;
}

/** The namespace that `metadata.namespace=x` asks for, which narrows the range of keys (K23). */
export function exactNamespace(fields: readonly FieldRequirement[]): string | undefined {
  const found = fields.find(
    ({ field, operator }) => field === 'metadata.namespace' && operator === 'equal',
  );
  return found !== undefined && dnsLabelProblems(found.value).length === 0
    ? found.value
    : undefined;
}

/** A field by its dotted path; `absent` stands for a missing or null value. */
export function pathField(
  name: string,
  options: { readonly path?: string; readonly absent?: string; readonly isIndexed?: boolean } = {},
): SelectableField {
  const path = (options.path ?? name).split('.');
  const absent = options.absent ?? '';
  const valueOf = (object: KubernetesObject): string => {
    let value: Json | undefined = object;
    for (const part of path) {
      if (typeof value !== 'object' || value === null || Array.isArray(value)) return absent;
      value = (value as Readonly<Record<string, Json | undefined>>)[part];
    }
    if (typeof value === 'string') return value === '' ? absent : value;
    return typeof value === 'boolean' || typeof value === 'number' ? String(value) : absent;
  };
  return { name, isIndexed: options.isIndexed ?? false, valueOf };
}

/** The fields that a resource offers beside its metadata. */
export interface OwnFields {
  readonly isNamespaced: boolean;
  readonly builtin?: readonly SelectableField[] | undefined;
  /** A custom resource's `selectableFields`. */
  readonly declared?: readonly string[] | undefined;
}

/** All selectable fields of a resource. */
export function selectableFieldsOf({
  isNamespaced,
  builtin = [],
  declared,
}: OwnFields): readonly SelectableField[] {
  // Built-in kinds without fields of their own accept it even if they are cluster-scoped.
  const hasNamespace = isNamespaced || (builtin.length === 0 && declared === undefined);
  return [
    pathField('metadata.name'),
    ...(hasNamespace ? [pathField('metadata.namespace')] : []),
    ...builtin,
    ...(declared ?? []).map((name) => pathField(name.replace(/^\./, ''), { isIndexed: true })),
  ];
}
