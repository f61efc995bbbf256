/**
 * Label selectors (K24): text to requirements, and whether labels satisfy them. The grammar and
 * its error texts are Kubernetes' (k8s: apimachinery labels), since they reach clients in a 400.
 *
 *   selector    = [ requirement { "," requirement } ]
 *   requirement = [ "!" ] key [ set | exact ]
 *   set         = ( "in" | "notin" ) "(" values ")"
 *   exact       = ( "=" | "==" | "!=" | ">" | "<" ) [ value ]
 */
import { goQuote } from './go-quote';
import { goSorted } from './go-sort';
import { labelKeyProblems, labelValueProblems, withOlderLabelWording } from './name-validation';
import { badRequest } from './status';

/** One term of a label selector. All terms of a selector must hold. */
export interface LabelRequirement {
  readonly key: string;
  readonly operator: 'in' | 'notIn' | 'exists' | 'doesNotExist' | 'greaterThan' | 'lessThan';
  /** One value for `a=b`; `a!=b` is `notIn` with one value. Empty for exists and doesNotExist. */
  readonly values: readonly string[];
}

type Token = '(' | ')' | ',' | '!' | '=' | '==' | '!=' | '>' | '<' | 'in' | 'notin' | 'id' | 'end';

interface Scanned {
  readonly token: Token;
  readonly literal: string;
}

/** The variants of the selector language. */
export interface LabelSyntax {
  /** The older parser rejects `a in (b,,)`, and words the rules of labels differently. */
  readonly isOlder?: boolean;
  /** Accepts a bound that is no label value, as in `n>-1`. Stored Pod rules may have one. */
  readonly acceptsAnyBound?: boolean;
}

/** A symbol or a word. */
const TOKEN = /[ \t\r\n]*(?:(==|!=|[=!(),><])|([^ \t\r\n=!(),><]+))/gy;
const OPERATORS = 'in, notin, =, ==, !=, gt, lt';

function scan(text: string): Scanned[] {
  return Array.from(text.matchAll(TOKEN), ([, symbol, literal = '']): Scanned => {
    if (symbol !== undefined) return { token: symbol as Token, literal: symbol };
    return { token: literal === 'in' || literal === 'notin' ? literal : 'id', literal };
  });
}

/** A syntax error, which `parseLabelSelector` converts to a 400. */
class SelectorError extends Error {}

class Parser {
  readonly #tokens: readonly Scanned[];
  readonly #syntax: LabelSyntax;
  #at = 0;

  constructor(text: string, syntax: LabelSyntax) {
    this.#syntax = syntax;
    this.#tokens = scan(text);
  }

  parse(): LabelRequirement[] {
    const requirements: LabelRequirement[] = [];
    for (;;) {
      const { token, literal } = this.#peek();
      if (token === 'end') return requirements;
      if (token !== 'id' && token !== '!') {
        throw new SelectorError(`found '${literal}', expected: !, identifier, or 'end of string'`);
      }
      requirements.push(this.#wrapped(() => this.#requirement()));
      const next = this.#take();
      if (next.token === 'end') return requirements;
      if (next.token !== ',') {
        throw new SelectorError(`found '${next.literal}', expected: ',' or 'end of string'`);
      }
      const after = this.#peek();
      if (after.token !== 'id' && after.token !== '!') {
        throw new SelectorError(`found '${after.literal}', expected: identifier after ','`);
      }
    }
  }

  #wrapped<T>(run: () => T): T {
    try {
      return run();
    } catch (error) {
      if (!(error instanceof SelectorError)) throw error;
      throw new SelectorError(`unable to parse requirement: ${error.message}`);
    }
  }

  /** The next token where a value may stand: there `in` and `notin` are plain words. */
  #peek(): Scanned {
    const scanned = this.#tokens[this.#at] ?? { token: 'end', literal: '' };
    if (scanned.token !== 'in' && scanned.token !== 'notin') return scanned;
    return { token: 'id', literal: scanned.literal };
  }

  #take(): Scanned {
    const scanned = this.#peek();
    this.#at += 1;
    return scanned;
  }

  #requirement(): LabelRequirement {
    let first = this.#take();
    const isNegated = first.token === '!';
    if (isNegated) first = this.#take();
    if (first.token !== 'id') {
      throw new SelectorError(`found '${first.literal}', expected: identifier`);
    }
    const key = first.literal;
    const problems = labelKeyProblems(key);
    if (problems.length > 0) throw new SelectorError(this.#invalid('<nil>', key, problems));
    if (isNegated) return { key, operator: 'doesNotExist', values: [] };
    const next = this.#peek();
    if (next.token === 'end' || next.token === ',') return { key, operator: 'exists', values: [] };
    const operator = this.#tokens[this.#at];
    this.#at += 1;
    return this.#comparison(key, operator ?? { token: 'end', literal: '' });
  }

  #comparison(key: string, { token, literal }: Scanned): LabelRequirement {
    switch (token) {
      case 'in':
      case 'notin': {
        const values = this.#set();
        rejectAny(this.#valueErrors(key, values));
        return { key, operator: token === 'in' ? 'in' : 'notIn', values };
      }
      case '=':
      case '==':
      case '!=': {
        const values = [this.#exact()];
        rejectAny(this.#valueErrors(key, values));
        return { key, operator: token === '!=' ? 'notIn' : 'in', values };
      }
      case '>':
      case '<': {
        const value = this.#bound(key);
        return { key, operator: token === '>' ? 'greaterThan' : 'lessThan', values: [value] };
      }
      default:
        throw new SelectorError(`found '${literal}', expected: ${OPERATORS}`);
    }
  }

  #exact(): string {
    const { token } = this.#peek();
    if (token === 'end' || token === ',') return '';
    const taken = this.#take();
    if (taken.token === 'id') return taken.literal;
    throw new SelectorError(`found '${taken.literal}', expected: identifier`);
  }

  /** The values in brackets: an empty place between commas is the empty value. */
  #set(): string[] {
    const open = this.#take();
    if (open.token !== '(') throw new SelectorError(`found '${open.literal}' expected: '('`);
    const values = new Set<string>();
    for (let commas = 0; ; commas++) {
      const { token, literal } = this.#take();
      if (token !== 'id' && token !== ',' && token !== ')') {
        const expected = values.size === 0 ? "',', ')' or identifier" : "',', or identifier";
        throw new SelectorError(`found '${literal}', expected: ${expected}`);
      }
      values.add(token === 'id' ? literal : '');
      if (token === ',') continue;
      // The older parser takes commas in pairs, and expects no bracket after a pair.
      if (token === ')' && commas > 0 && commas % 2 === 0 && this.#syntax.isOlder === true) {
        throw new SelectorError("found ')', expected: ',', or identifier");
      }
      const after = token === 'id' ? this.#take() : { token, literal };
      if (after.token === ')') return goSorted(values);
      if (after.token !== ',') {
        throw new SelectorError(`found '${after.literal}', expected: ',' or ')'`);
      }
      commas = 0;
    }
  }

  /** The bound of `<` or `>`, which must also be a label value, and so has no sign. */
  #bound(key: string): string {
    const value = this.#exact();
    const errors = this.#valueErrors(key, [value]);
    if (!isInt64(value)) {
      const text = "for 'Gt', 'Lt' operators, the value must be an integer";
      rejectAny([this.#invalid('values[0]', value, [text]), ...errors]);
    }
    if (this.#syntax.acceptsAnyBound !== true) rejectAny(errors);
    return value;
  }

  #valueErrors(key: string, values: readonly string[]): string[] {
    return values.flatMap((value, index) => {
      const problems = labelValueProblems(value);
      return problems.length === 0
        ? []
        : this.#invalid(`values[${index}][${key}]`, value, problems);
    });
  }

  #invalid(field: string, value: string, problems: readonly string[]): string {
    const text = problems.join('; ');
    const worded = this.#syntax.isOlder === true ? withOlderLabelWording(text) : text;
    return `${field}: Invalid value: ${goQuote(value)}: ${worded}`;
  }
}

function rejectAny(errors: readonly string[]): void {
  if (errors.length === 0) return;
  throw new SelectorError(errors.length === 1 ? errors.join() : `[${errors.join(', ')}]`);
}

function isInt64(text: string): boolean {
  if (!/^[+-]?[0-9]+$/.test(text)) return false;
  const value = toInt64(text);
  return BigInt.asIntN(64, value) === value;
}

function toInt64(text: string): bigint {
  return BigInt(text.startsWith('+') ? text.slice(1) : text);
}

/** Parses a selector; empty text selects everything. Throws the 400 of K24. */
export function parseLabelSelector(
  text: string,
  syntax: LabelSyntax = {},
): readonly LabelRequirement[] {
  // Kubernetes may end a selector at a NUL, so a deletion could reach more than it names.
  if (text.includes('\0')) {
    throw badRequest('a label selector must not contain a NUL character');
  }
  try {
    return new Parser(text, syntax).parse();
  } catch (error) {
    if (error instanceof SelectorError) throw badRequest(error.message);
    throw error;
  }
}

export function labelsSatisfy(
  labels: Readonly<Record<string, string>>,
  requirement: LabelRequirement,
): boolean {
  const value = Object.hasOwn(labels, requirement.key) ? labels[requirement.key] : undefined;
  switch (requirement.operator) {
    case 'in':
      return value !== undefined && requirement.values.includes(value);
    case 'notIn':
      return value === undefined || !requirement.values.includes(value);
    case 'exists':
      return value !== undefined;
    case 'doesNotExist':
      return value === undefined;
    case 'greaterThan':
    case 'lessThan': {
      if (value === undefined || !isInt64(value)) return false;
      const bound = toInt64(requirement.values[0] ?? '0');
      return requirement.operator === 'greaterThan'
        ? toInt64(value) > bound
        : toInt64(value) < bound;
    }
  }
}
