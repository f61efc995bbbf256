/** The syntax tree of a CEL expression, its macros, and errors that point into its text. */
import type { Unsigned } from './values';

/**
 * `legacy` is the looser language that keelson 0.1.0 accepted, for what it stored: `cel.bind`, null
 * in place of any type, a lower precedence of `==`, and a few more spellings. `surrogates` is
 * the language of Kubernetes before cel-go 0.23, which reads the escape of a surrogate as U+FFFD.
 */
export type Dialect = 'kubernetes' | 'surrogates' | 'legacy';

/** An operator between two operands. */
export type BinaryOperator =
  '||' | '&&' | '==' | '!=' | '<' | '<=' | '>' | '>=' | 'in' | '+' | '-' | '*' | '/' | '%';

interface NodeOf<Op, Args> {
  readonly op: Op;
  readonly args: Args;
  /** The index in the text that errors point at: the operator, or the start of a leaf. */
  readonly start: number;
}

/**
 * A part of an expression. `rcall` is a call with a receiver. `?_` marks an optional item of a
 * list, or the value of an optional entry of a map or constructor.
 */
export type Node =
  | NodeOf<'value', null | boolean | bigint | number | string | Uint8Array | Unsigned>
  | NodeOf<'id', string>
  | NodeOf<'.' | '.?', readonly [object: Node, field: string]>
  | NodeOf<'[]' | '[?]', readonly [container: Node, key: Node]>
  | NodeOf<'list', readonly Node[]>
  | NodeOf<'map', readonly (readonly [key: Node, value: Node])[]>
  | NodeOf<'struct', readonly [typeName: string, fields: readonly FieldInitializer[]]>
  | NodeOf<'?:', readonly [condition: Node, whenTrue: Node, whenFalse: Node]>
  | NodeOf<'call', readonly [name: string, args: readonly Node[]]>
  | NodeOf<'rcall', readonly [name: string, receiver: Node, args: readonly Node[]]>
  | NodeOf<'!_' | '-_' | '?_', Node>
  | NodeOf<BinaryOperator, readonly [left: Node, right: Node]>;

/** `name: value` in a constructor. */
export type FieldInitializer = readonly [name: string, value: Node];

/** The nodes of one operator. */
export type NodeWith<Op extends Node['op']> = Node & { readonly op: Op };

/** Words that cannot name a variable or a function. */
export const RESERVED_WORDS: ReadonlySet<string> = new Set([
  'as',
  'break',
  'const',
  'continue',
  'else',
  'false',
  'for',
  'function',
  'if',
  'import',
  'in',
  'let',
  'loop',
  'namespace',
  'null',
  'package',
  'return',
  'true',
  'var',
  'void',
  'while',
]);

/** An error in an expression, with its position. */
export class ExpressionError extends Error {
  override readonly name = 'ExpressionError';
  /** Index into the expression's text. */
  readonly at: number;
  /** Further problems of the same expression. */
  readonly others: readonly Problem[];

  constructor(message: string, at: number, others: readonly Problem[] = []) {
    super(message);
    this.at = at;
    this.others = others;
  }
}

/** A mistake at an index of an expression's text. */
export interface Problem {
  readonly message: string;
  readonly at: number;
}

/** A well-typed expression that cannot run, such as `int('x')`. */
export class ProgramError extends ExpressionError {}

/** The direct parts of a node. */
export function partsOf({ args }: Node): readonly Node[] {
  return [args as unknown].flat(3).filter(isNode);
}

/** The text of `a.b.c`; undefined for any other expression. */
export function qualifiedName(node: Node): string | undefined {
  let suffix = '';
  let rest = node;
  for (; rest.op === '.'; rest = rest.args[0]) suffix = `.${rest.args[1]}${suffix}`;
  return rest.op === 'id' ? rest.args + suffix : undefined;
}

/** Returns the depth of a tree; that of a leaf is 0. Uses no recursion, so any depth is safe. */
export function depthOf(root: Node): number {
  let deepest = 0;
  const rest: (readonly [part: unknown, depth: number])[] = [[root, 0]];
  for (let next = rest.pop(); next !== undefined; next = rest.pop()) {
    const [part, depth] = next;
    if (isNode(part)) deepest = Math.max(deepest, depth);
    if (Array.isArray(part)) for (const each of part) rest.push([each, depth]);
    else if (isNode(part)) rest.push([part.args, depth + 1]);
  }
  return deepest;
}

function isNode(part: unknown): part is Node {
  return typeof part === 'object' && part !== null && 'op' in part && 'args' in part;
}

/** Why an expression is rejected, as Kubernetes words it. */
export function failureText(expression: string, error: ExpressionError): string {
  return error instanceof ProgramError
    ? `program instantiation failed: ${error.message}`
    : `compilation failed: ${errorText(expression, error)}`;
}

/** Bounds an error message, in which each problem repeats a line that can be the whole text. */
const ERROR_TEXT_LENGTH_MAX = 100_000;

/** k8s: each problem, with the line that it is in and a mark under its place. */
export function errorText(expression: string, error: ExpressionError): string {
  const problems = [error, ...error.others].sort((a, b) => a.at - b.at);
  const count = Math.min(100, Math.ceil(ERROR_TEXT_LENGTH_MAX / (expression.length + 1)));
  const texts = problems.slice(0, count).map((each) => problemText(expression, each));
  if (problems.length > count) texts.push(`${problems.length - count} more errors were truncated`);
  return texts.join('\n');
}

function problemText(expression: string, { message, at }: Problem): string {
  const before = expression.slice(0, at).split('\n');
  const indent = (before.at(-1) ?? '').replace(/./gsu, (each) => (each < '\x80' ? '.' : '．'));
  const mark = expression.charAt(at) < '\x80' ? '^' : '＾';
  const line = expression.split('\n')[before.length - 1] ?? '';
  const place = `<input>:${String(before.length)}:${String(indent.length + 1)}`;
  return `ERROR: ${place}: ${message}\n | ${line.replaceAll('\t', ' ')}\n | ${indent}${mark}`;
}

/** A macro: an expression that is evaluated once for each item of a range, or for one value. */
export interface Macro {
  readonly name: string;
  readonly range: Node;
  /** One name for the items (keys of a map), or two for index and item (key and value). */
  readonly variables: readonly string[];
  readonly condition: Node | undefined;
  readonly body: Node;
}

/** Names of macros, each with the numbers of arguments that may follow its variables. */
const macros: ReadonlyMap<string, readonly number[]> = new Map([
  ['all', [1]],
  ['exists', [1]],
  ['exists_one', [1]],
  ['existsOne', [1]],
  ['filter', [1]],
  ['map', [1, 2]],
  ['transformList', [1, 2]],
  ['transformMap', [1, 2]],
  ['transformMapEntry', [1, 2]],
  ['sortBy', [1]],
  ['optMap', [1]],
  ['optFlatMap', [1]],
]);
const withTwoVariables = ['all', 'exists', 'exists_one', 'existsOne'];

/** The macro that a call stands for; undefined for a call of a function. */
export function macroOf(node: Node): Macro | undefined {
  if (node.op !== 'rcall') return undefined;
  const [name, range, args] = node.args;
  if (name === 'bind' && range.op === 'id' && range.args === 'cel' && args.length === 3) {
    const [variable, value, body] = args as [Node, Node, Node];
    return { name, range: value, variables: namesOf([variable]), condition: undefined, body };
  }
  const counts = macros.get(name);
  if (counts === undefined) return undefined;
  const isPair = args.length === 3 && withTwoVariables.includes(name);
  const variables = isPair || name.startsWith('transform') ? 2 : 1;
  if (!counts.includes(args.length - variables)) return undefined;
  const [first, second] = args.slice(variables);
  if (first === undefined) return undefined;
  return {
    name,
    range,
    variables: namesOf(args.slice(0, variables)),
    condition: second === undefined ? undefined : first,
    body: second ?? first,
  };
}

function namesOf(nodes: readonly Node[]): readonly string[] {
  return nodes.map((node) => {
    if (node.op === 'id') return node.args;
    throw new ExpressionError('argument must be a simple name', node.start);
  });
}

/** Whether an expression refers to a name, even if a macro binds it. */
export function mentions(part: unknown, name: string): boolean {
  if (Array.isArray(part)) return part.some((each) => mentions(each, name));
  if (!isNode(part)) return false;
  return part.op === 'id' ? part.args === name : mentions(part.args, name);
}

/** Whether an expression contains `name.field` or `name.?field`. */
export function selectsField(node: Node, name: string, field: string): boolean {
  const isSelection = node.op === '.' || node.op === '.?';
  if (isSelection && node.args[1] === field && qualifiedName(node.args[0]) === name) return true;
  return partsOf(node).some((part) => selectsField(part, name, field));
}
