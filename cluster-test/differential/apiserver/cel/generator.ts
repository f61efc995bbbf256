/** Builds random CEL expressions from the grammar. Most are well typed; some have a wrong part. */
import type { Random } from '../../../../base/ports/random';
import {
  ADMISSION_READS,
  CONSTRUCTORS,
  FORMS,
  LIST_EXTENSIONS,
  MUTATION_READS,
  POLICY_READS,
  READS,
} from './grammar';
import { LITERALS } from './literals';
import { FIELDS } from './subject';

/** The places that take an expression. `cost` is a rule's estimate; the last two are mutations. */
export const SITES = ['rule', 'cost', 'validation', 'condition', 'patch', 'configuration'] as const;
export type Site = (typeof SITES)[number];

/** What an error message starts with if it only reports a value. */
export const VALUE_MARK = 'no such key: =';

const NUMBERS = ['int', 'uint', 'double'];
const ORDERED = [...NUMBERS, 'string', 'bytes', 'bool', 'duration', 'timestamp'];
const PRINTABLE = [...ORDERED, 'int', 'int', 'int', 'string', 'string', 'string', 'string'];
const ALL = [...PRINTABLE, 'null', 'dyn', 'quantity', 'url', 'ip', 'cidr', 'semver', 'format'];
const LETTERS: Readonly<Record<string, readonly string[]>> = { N: NUMBERS, C: ORDERED };

type Form = (typeof FORMS)[number];
type Letters = Record<string, string>;
type Variables = readonly (readonly string[])[];

/** Generates the expressions of one site. */
export class ExpressionGenerator {
  readonly #random: Random;
  readonly #site: Site;
  readonly #isMutation: boolean;
  readonly #hasListExtensions: boolean;
  /** The forms that the current expression may use. */
  #forms: readonly Form[] = FORMS;
  readonly #reads: readonly Form[];
  /** The chance that a part of the current expression gets a random type. */
  #mistakeRate = 0;

  constructor(random: Random, site: Site, options: { readonly hasListExtensions: boolean }) {
    this.#random = random;
    this.#site = site;
    const isRule = site === 'rule' || site === 'cost';
    this.#isMutation = site === 'patch' || site === 'configuration';
    this.#hasListExtensions = options.hasListExtensions;
    this.#reads = [
      ...READS,
      ...fieldReads(isRule),
      ...(isRule ? [] : ADMISSION_READS),
      ...(site === 'validation' || this.#isMutation ? POLICY_READS : []),
      ...(this.#isMutation ? MUTATION_READS : []),
    ];
  }

  /** A value for a mutation. Elsewhere a bool, or a lookup whose failure shows another value. */
  next(): string {
    const random = this.#random;
    this.#mistakeRate = random.pick([0, 0, 0.15]);
    // Versions before 1.35 reject an expression with one of these, so most have none.
    const isExtended = random.unit() < 0.25 && this.#hasListExtensions;
    this.#forms = isExtended ? [...FORMS, ...LIST_EXTENSIONS] : FORMS;
    const isBool = !this.#isMutation && random.unit() < 0.35;
    const type = isBool ? 'bool' : this.#anyType(PRINTABLE, ['list', 'list', 'map']);
    const [self, old] = ['rule', 'cost'].includes(this.#site)
      ? ['self', 'oldSelf']
      : ['object.spec', 'oldObject.spec'];
    const text = this.#part(type, 1 + random.below(3), [])
      .replaceAll('SELF', self)
      .replaceAll('OLD', old);
    if (isBool || this.#isMutation) return text;
    // The cost of this comparison shows the estimated size of the value too.
    return this.#site === 'cost' ? `(${text}) == (${text})` : showing(text);
  }

  #anyType(scalars = ALL, containers = ['list', 'map', 'optional']): string {
    const scalar = this.#random.pick(scalars);
    return this.#random.unit() < 0.2 ? `${this.#random.pick(containers)}<${scalar}>` : scalar;
  }

  #part(type: string, depth: number, variables: Variables): string {
    const random = this.#random;
    const names = variables.filter(([, each]) => each === type).map(([name = '']) => name);
    if (names.length > 0 && random.unit() < 0.6) return random.pick(names);
    const literals = LITERALS[type];
    const groups = [
      depth > 0 ? this.#forms : [],
      random.unit() < 0.3 ? this.#reads : [],
      literals === undefined ? CONSTRUCTORS : [],
    ];
    // Reads and constructors end the descent early now and then.
    if (random.unit() < 0.2) groups.push(groups.shift() ?? []);
    for (const group of groups) {
      const fitting = group.flatMap(([result, form]) => {
        const letters = match(result, type);
        return letters === undefined ? [] : [{ form, letters }];
      });
      if (fitting.length === 0) continue;
      const { form, letters } = random.pick(fitting);
      return this.#fill(form, letters, depth - 1, variables);
    }
    return random.pick(literals ?? ['null']);
  }

  #fill(form: string, letters: Letters, depth: number, outer: Variables): string {
    const random = this.#random;
    const typeOf = (pattern: string): string =>
      pattern.replace(/\b[A-Z]\b/g, (letter) => {
        const choices = LETTERS[letter];
        return (letters[letter] ??= choices ? random.pick(choices) : this.#anyType());
      });
    return form.replace(/#\{([^}]+)\}/g, (_, hole: string) => {
      const [type = '', ...declared] = typeOf(hole).split(' ');
      const own = declared.map((each) => each.split(':'));
      const variables = [...outer.filter(([name]) => !own.some(([x]) => x === name)), ...own];
      const below = random.unit() < 0.3 ? 0 : depth;
      if (depth < -2 || random.unit() >= this.#mistakeRate)
        return this.#part(type, below, variables);
      // Behind dyn() a wrong type passes the checker, and meets the evaluator.
      const wrong = this.#part(this.#anyType(), below, variables);
      return random.unit() < 0.6 ? `dyn(${wrong})` : wrong;
    });
  }
}

/** A bool expression that fails with {@link VALUE_MARK}, and the type and value of `text`. */
export function showing(text: string): string {
  return `[${text}].all(v, {'': true}['=%s %s'.format([v, [type(v), v]])])`;
}

/** What the letter in a form's result stands for; undefined if it cannot give this type. */
function match(result: string, type: string): Letters | undefined {
  const [before = '', letter, after = ''] = result.split(/\b([A-Z])\b/);
  if (letter === undefined) return result === type ? {} : undefined;
  if (!type.startsWith(before) || !type.endsWith(after)) return undefined;
  const inner = type.slice(before.length, type.length - after.length);
  // Kinds of literals such as `pattern` are not types.
  const isType = inner.includes('<') || ALL.includes(inner);
  return isType && (LETTERS[letter]?.includes(inner) ?? true) ? { [letter]: inner } : undefined;
}

/** In admission the object has no schema, so its times and bytes are strings. */
function fieldReads(isRule: boolean): readonly Form[] {
  return Object.entries(FIELDS).flatMap(([name, { type }]): Form[] => {
    if (type === undefined) return [];
    const isText = !isRule && ['bytes', 'duration', 'timestamp'].includes(type);
    const read = (object: string): Form => [
      type,
      isText ? `${type}(${object}.${name})` : `${object}.${name}`,
    ];
    const optional = (object: string): Form => [`optional<${type}>`, `${object}.?${name}`];
    return [
      read('SELF'),
      read('SELF'),
      read('SELF'),
      read('OLD'),
      optional('SELF'),
      optional('OLD'),
      read(isRule ? 'OLD.value()' : 'OLD'),
    ];
  });
}
