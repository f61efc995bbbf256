/** Finds the small changes that can be made to a source file, and compiles them in as switches. */
import * as ts from 'typescript';

/** Text that takes the place of the characters from `start` up to `end`. */
interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

/** What a mutation does to its expression. */
export type Change =
  | { readonly kind: 'drop' }
  | { readonly kind: 'force'; readonly value: boolean }
  | { readonly kind: 'compare'; readonly operator: Edit };

/** One change to the expression from `start` up to `end`. */
export interface Mutation {
  readonly file: string;
  readonly line: number;
  readonly column: number;
  readonly start: number;
  readonly end: number;
  readonly source: string;
  readonly change: Change;
}

/** Each ordering, and the one that differs from it only for equal operands. */
const OTHER_BOUND: Readonly<Record<string, string>> = {
  '<': '<=',
  '<=': '<',
  '>': '>=',
  '>=': '>',
};
const COMPARISONS = [...Object.keys(OTHER_BOUND), '===', '!=='];
/** Where mutations share an expression, the first kind encloses the others. */
const NESTING: readonly Change['kind'][] = ['drop', 'force', 'compare'];
const SHOWN_CHARACTERS = 90;

/** Every mutation of a file, in the order of the text. Assertions are left as they are. */
export function findMutations(file: string, text: string): Mutation[] {
  const tree = ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true);
  const found: Mutation[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isCallExpression(node) && isAssertion(node)) return;
    for (const change of changesOf(node)) {
      const start = node.getStart();
      const { line, character } = tree.getLineAndCharacterOfPosition(start);
      const position = { line: line + 1, column: character + 1, start, end: node.end };
      found.push({ file, ...position, source: node.getText(), change });
    }
    ts.forEachChild(node, visit);
  };
  visit(tree);
  return found;
}

/** The position and the change, on one line. */
export function describe({ file, line, column, source, change }: Mutation): string {
  const shown = source.replace(/\s+/g, ' ').slice(0, SHOWN_CHARACTERS);
  const place = `${file}:${line}:${column}`;
  if (change.kind === 'drop') return `${place}  without \`${shown}\``;
  const replacement = change.kind === 'force' ? change.value : change.operator.text;
  return `${place}  \`${shown}\` with ${replacement}`;
}

/** `text` with a call of the probe around each mutation, which passes the mutation's number. */
export function instrument(
  text: string,
  mutations: ReadonlyMap<number, Mutation>,
  probePath: string,
): string {
  const outerFirst = [...mutations].toSorted(
    ([, a], [, b]) =>
      b.end - a.end || NESTING.indexOf(a.change.kind) - NESTING.indexOf(b.change.kind),
  );
  const edits = outerFirst.flatMap(([id, mutation]) => editsOf(id, mutation));
  let result = `const __probe = require(${JSON.stringify(probePath)});`;
  let done = 0;
  for (const edit of edits.toSorted((a, b) => a.start - b.start || a.end - b.end)) {
    result += text.slice(done, edit.start) + edit.text;
    done = edit.end;
  }
  return result + text.slice(done);
}

function editsOf(id: number, { start, end, change }: Mutation): Edit[] {
  const around = (opening: string): Edit[] => [
    { start, end: start, text: ` __probe.${opening}` },
    { start: end, end, text: ')' },
  ];
  if (change.kind === 'drop') return around(`drop(${id}) || (`);
  if (change.kind === 'force') return around(`force(${id}, ${change.value}, `);
  const { operator } = change;
  return [...around(`compare(${id}, '${operator.text}', `), { ...operator, text: ',' }];
}

function changesOf(node: ts.Node): Change[] {
  if (isDiscardedCall(node)) return [{ kind: 'drop' }];
  const changes = forcedValues(node).map((value): Change => ({ kind: 'force', value }));
  const text = OTHER_BOUND[operatorOf(node)];
  if (text !== undefined && ts.isBinaryExpression(node)) {
    const token = node.operatorToken;
    changes.push({ kind: 'compare', operator: { start: token.getStart(), end: token.end, text } });
  }
  return changes;
}

function forcedValues(node: ts.Node): readonly boolean[] {
  if (ts.isSourceFile(node) || ts.isParenthesizedExpression(node) || isOperator(node)) return [];
  const operator = operatorOf(node);
  let whole = node;
  while (ts.isParenthesizedExpression(whole.parent)) whole = whole.parent;
  const { parent } = whole;
  const outer = operatorOf(parent);
  // An operand gets the value that takes it out of its chain.
  if (outer === '&&' || outer === '||') return operator === outer ? [] : [outer === '&&'];
  if (ts.isIfStatement(parent) && parent.expression === whole) return [true, false];
  if (ts.isConditionalExpression(parent) && parent.condition === whole) return [true, false];
  if (!COMPARISONS.includes(operator)) return [];
  // An endless loop says nothing about the tests.
  return ts.isIterationStatement(parent, false) ? [false] : [true, false];
}

function isDiscardedCall(node: ts.Node): boolean {
  if (ts.isSourceFile(node) || !ts.isExpressionStatement(node.parent)) return false;
  const isWrapped =
    ts.isAwaitExpression(node) || ts.isVoidExpression(node) || ts.isYieldExpression(node);
  const call = isWrapped ? node.expression : node;
  if (call === undefined || !ts.isCallExpression(call)) return false;
  return call.expression.kind !== ts.SyntaxKind.SuperKeyword && !isAssertion(call);
}

function isAssertion(call: ts.CallExpression): boolean {
  return /^(this\.#?)?assert\w*$/.test(call.expression.getText());
}

function isOperator(node: ts.Node): boolean {
  return ts.isBinaryExpression(node.parent) && node.parent.operatorToken === node;
}

function operatorOf(node: ts.Node): string {
  return ts.isBinaryExpression(node) ? node.operatorToken.getText() : '';
}
