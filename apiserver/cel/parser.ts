/**
 * Parses CEL by recursive descent, with the grammar and the limits of cel-go:
 *
 *   expression = binary ["?" binary ":" expression]
 *   binary     = unary {operator unary}
 *   unary      = {"!"} member | {"-"} member
 *   member     = primary {"." ["?"] name | "." name "(" args ")" | "[" ["?"] expression "]"}
 *   primary    = ["."] name ["(" args ")"] | "(" expression ")" | list | map | literal
 *
 * No npm parser matches it: @marcbachmann/cel-js has other precedences and literals, and
 * @bufbuild/cel lacks the optional syntax (`a.?b`) that Kubernetes enables.
 */
import { readToken, type Token } from './lexer';
import {
  depthOf,
  ExpressionError,
  qualifiedName,
  RESERVED_WORDS,
  type BinaryOperator,
  type Dialect,
  type FieldInitializer,
  type Node,
} from './syntax';
import type { Unsigned } from './values';

interface Grammar {
  /** Binary operators, from the lowest precedence to the highest. */
  readonly levels: readonly (readonly BinaryOperator[])[];
  readonly lengthMax: number;
  /** The maximum depth of the syntax tree. The checker and the evaluator recurse this deep. */
  readonly depthMax: number;
}

const CEL_GO: Grammar = {
  levels: [['||'], ['&&'], ['==', '!=', '<', '<=', '>', '>=', 'in'], ['+', '-'], ['*', '/', '%']],
  lengthMax: 100_000,
  depthMax: 250,
};

const GRAMMARS: Readonly<Record<Dialect, Grammar>> = {
  kubernetes: CEL_GO,
  surrogates: CEL_GO,
  legacy: {
    levels: [
      ['||'],
      ['&&'],
      ['==', '!='],
      ['<', '<=', '>', '>=', 'in'],
      ['+', '-'],
      ['*', '/', '%'],
    ],
    lengthMax: Infinity,
    depthMax: 1000,
  },
};

const NESTING_MAX = 250;
const CONSTANTS: ReadonlyMap<string, boolean | null> = new Map([
  ['true', true],
  ['false', false],
  ['null', null],
]);

/** Parses an expression; throws an {@link ExpressionError}. */
export function parseExpression(text: string, dialect: Dialect = 'kubernetes'): Node {
  const { lengthMax, depthMax } = GRAMMARS[dialect];
  const length = text.length > lengthMax ? Array.from(text).length : text.length;
  if (length > lengthMax) {
    const sizes = `size: ${length}, limit ${lengthMax}`;
    throw new ExpressionError(`expression code point size exceeds limit: ${sizes}`, 0);
  }
  const root = new Parser(text, dialect).parse();
  if (depthOf(root) > depthMax) throw new ExpressionError('max recursion depth exceeded', 0);
  return root;
}

class Parser {
  readonly #source: string;
  readonly #dialect: Dialect;
  readonly #isLegacy: boolean;
  #token: Token;
  #nesting = 0;

  constructor(source: string, dialect: Dialect) {
    this.#source = source;
    this.#dialect = dialect;
    this.#isLegacy = dialect === 'legacy';
    this.#token = readToken(source, 0, dialect);
  }

  parse(): Node {
    const root = this.#expression();
    if (this.#token.kind !== 'end') throw this.#unexpected('<EOF>');
    return root;
  }

  #expression(): Node {
    if (++this.#nesting > NESTING_MAX) {
      throw new ExpressionError(`expression recursion limit exceeded: ${NESTING_MAX}`, 0);
    }
    let node = this.#binary(0);
    const { start } = this.#token;
    if (this.#accept('?')) {
      const whenTrue = this.#isLegacy ? this.#expression() : this.#binary(0);
      this.#expect(':');
      node = { op: '?:', args: [node, whenTrue, this.#expression()], start };
    }
    this.#nesting--;
    return node;
  }

  #binary(level: number): Node {
    const operators = GRAMMARS[this.#dialect].levels[level];
    if (operators === undefined) return this.#unary();
    const first = this.#binary(level + 1);
    const rest: Operation[] = [];
    for (;;) {
      const op = operators.find((each) => this.#is(each));
      if (op === undefined) break;
      rest.push({ op, start: this.#advance().start, right: this.#binary(level + 1) });
    }
    if (operators[0] === '||' || operators[0] === '&&') return balanced(first, rest);
    return rest.reduce((left, { op, start, right }) => ({ op, start, args: [left, right] }), first);
  }

  /** Two equal operators in a row cancel out. */
  #unary(): Node {
    const { start, text: first } = this.#token;
    const operators: ('!_' | '-_')[] = [];
    // The last of several minus signs is an operator too, and not the sign of a literal.
    const isSign = (): boolean =>
      isNumber(this.#peek()) && (this.#token.start === start || first !== '-' || this.#isLegacy);
    while (this.#is('!') || (this.#is('-') && !isSign())) {
      if (!this.#is(first) && !this.#isLegacy) throw this.#unexpected('an operand');
      const op = this.#advance().text === '!' ? '!_' : '-_';
      if (operators.at(-1) === op) operators.pop();
      else operators.push(op);
    }
    return operators.reduceRight((args, op): Node => ({ op, args, start }), this.#member());
  }

  #member(): Node {
    let node = this.#primary();
    for (;;) {
      const { start } = this.#token;
      if (this.#accept('.')) node = this.#selection(node, start);
      else if (this.#accept('[')) {
        const op = this.#accept('?') ? '[?]' : '[]';
        node = { op, args: [node, this.#expression()], start };
        this.#expect(']');
      } else if (this.#is('{')) {
        const typeName = qualifiedName(node);
        if (typeName === undefined) return node;
        this.#advance();
        node = { op: 'struct', args: [typeName, this.#items('}', () => this.#field())], start };
      } else return node;
    }
  }

  #field(): FieldInitializer {
    const isOptional = this.#accept('?');
    const name = this.#name();
    this.#expect(':');
    return [name, this.#element(isOptional)];
  }

  #element(isOptional: boolean): Node {
    const node = this.#expression();
    return isOptional ? { op: '?_', args: node, start: node.start } : node;
  }

  #selection(object: Node, start: number): Node {
    if (this.#accept('?')) return { op: '.?', args: [object, this.#name()], start };
    const name = this.#name();
    if (this.#is('(')) {
      return { op: 'rcall', start: this.#advance().start, args: [name, object, this.#arguments()] };
    }
    return { op: '.', args: [object, name], start };
  }

  #primary(): Node {
    const { kind, text, start, value = CONSTANTS.get(text) } = this.#token;
    if (value !== undefined) return { op: 'value', args: value, start: this.#advance().start };
    if (isNumber(this.#token) || this.#is('-')) return { op: 'value', args: this.#number(), start };
    if (kind === 'uint') return { op: 'value', args: this.#unsigned(), start };
    if (kind === 'name' || this.#accept('.')) return this.#nameOrCall(start);
    if (this.#accept('[')) {
      return { op: 'list', args: this.#items(']', () => this.#element(this.#accept('?'))), start };
    }
    if (this.#accept('{')) return { op: 'map', args: this.#items('}', () => this.#entry()), start };
    if (!this.#accept('(')) throw this.#unexpected('an operand');
    const inner = this.#expression();
    this.#expect(')');
    return inner;
  }

  #nameOrCall(start: number): Node {
    const name = this.#name();
    if (RESERVED_WORDS.has(name)) throw new ExpressionError(`reserved identifier: ${name}`, start);
    if (!this.#is('(')) return { op: 'id', args: name, start };
    return { op: 'call', start: this.#advance().start, args: [name, this.#arguments()] };
  }

  #number(): bigint | number {
    const isNegative = this.#accept('-');
    const { kind, text, start } = this.#advance();
    if (kind !== 'int' && kind !== 'double')
      throw new ExpressionError('Syntax error: expecting a number', start);
    const magnitude = kind === 'double' ? Number(text) : BigInt(text);
    const value = isNegative ? -magnitude : magnitude;
    const isValid =
      typeof value === 'number'
        ? Number.isFinite(value)
        : BigInt.asIntN(64, value) === value && !text.startsWith('0X');
    if (isValid || this.#isLegacy) return value;
    throw new ExpressionError(`invalid ${kind} literal`, start);
  }

  #unsigned(): Unsigned {
    const { text, start } = this.#advance();
    const value = BigInt(text.slice(0, -1));
    if (value < 2n ** 64n && !text.startsWith('0X')) return { kind: 'uint', value };
    throw new ExpressionError('invalid uint literal', start);
  }

  #entry(): readonly [Node, Node] {
    const isOptional = this.#accept('?');
    const key = this.#expression();
    this.#expect(':');
    return [key, this.#element(isOptional)];
  }

  #arguments(): readonly Node[] {
    return this.#items(')', () => this.#expression());
  }

  /** Reads up to and including `close`. Lists and maps may end with a comma, arguments may not. */
  #items<Item>(close: string, read: () => Item): readonly Item[] {
    const items: Item[] = [];
    const allowsLastComma = close !== ')' || this.#isLegacy;
    const isAtLastComma = (): boolean =>
      allowsLastComma && this.#is(',') && this.#peek().text === close;
    while (!this.#is(close) && !isAtLastComma()) {
      if (items.length > 0) this.#expect(',');
      items.push(read());
    }
    this.#accept(',');
    this.#expect(close);
    return items;
  }

  #name(): string {
    if (this.#token.kind !== 'name') throw this.#unexpected('IDENTIFIER');
    return this.#advance().text;
  }

  #is(symbol: string): boolean {
    return this.#token.kind === 'symbol' && this.#token.text === symbol;
  }

  #accept(symbol: string): boolean {
    const isThere = this.#is(symbol);
    if (isThere) this.#advance();
    return isThere;
  }

  #expect(symbol: string): void {
    if (!this.#accept(symbol)) throw this.#unexpected(`'${symbol}'`);
  }

  #peek(): Token {
    return readToken(this.#source, this.#token.start + this.#token.text.length, this.#dialect);
  }

  /** Returns the token that it moves past. */
  #advance(): Token {
    const token = this.#token;
    this.#token = this.#peek();
    return token;
  }

  #unexpected(wanted: string): ExpressionError {
    const { text, start } = this.#token;
    return new ExpressionError(
      `Syntax error: mismatched input '${text}' expecting ${wanted}`,
      start,
    );
  }
}

/** A binary operator with its right operand. */
interface Operation {
  readonly op: BinaryOperator;
  readonly start: number;
  readonly right: Node;
}

/** Builds a balanced tree, so that a long chain of `&&` or `||` stays within the depth limit. */
function balanced(first: Node, rest: readonly Operation[]): Node {
  const middle = Math.floor(rest.length / 2);
  const root = rest[middle];
  if (root === undefined) return first;
  const left = balanced(first, rest.slice(0, middle));
  const right = balanced(root.right, rest.slice(middle + 1));
  return { op: root.op, args: [left, right], start: root.start };
}

function isNumber({ kind }: Token): boolean {
  return kind === 'int' || kind === 'double';
}
