/**
 * What Kubernetes also demands of a well-typed expression (cel-go's validators): lists and maps of
 * one type, and literal durations, timestamps, patterns and format strings that are valid.
 */
import { patternProblem } from '../../machinery/re2';
import { dyn, isSameType, typeText, type Type } from '../cel-type';
import { callOf } from '../functions';
import { clauseError, replaceClauses, type Clause } from '../library/text-format';
import { dispatcher } from '../program/calls';
import { partsOf, type Node, type Problem } from '../syntax';
import { EvaluationError } from '../values';
import type { CheckedExpression } from './check';

/** The problems with the literals of a well-typed expression. */
export function literalProblems({ node: root, types }: CheckedExpression): readonly Problem[] {
  const typeOf = (node: Node): Type => types.get(node) ?? dyn;
  const visit = (node: Node, isFormatted: boolean): readonly Problem[] => {
    const isFormat = callOf(node)?.name === '.format';
    return [
      ...partsOf(node).flatMap((part) => visit(part, isFormatted || isFormat)),
      ...(isFormatted ? [] : columnsOf(node).flatMap((items) => mixedTypes(items, typeOf))),
      ...(isFormat ? formatProblems(node, typeOf) : argumentProblems(node)),
    ];
  };
  return visit(root, false);
}

type TypeOf = (node: Node) => Type;

/** The items of a list, or the keys and the values of a map. */
function columnsOf(node: Node): readonly (readonly Node[])[] {
  if (node.op === 'list') return [node.args];
  if (node.op !== 'map') return [];
  return [node.args.map(([key]) => key), node.args.map(([, value]) => value)];
}

/** The problem of a literal whose items differ in type. `dyn` counts as a type of its own. */
function mixedTypes(items: readonly Node[], typeOf: TypeOf): readonly Problem[] {
  const [first] = items;
  const mismatch = (wanted: string, node: Node): readonly Problem[] => [
    { message: `expected type '${wanted}' but found '${typeText(typeOf(node))}'`, at: node.start },
  ];
  // cel-go panics on this.
  const untyped = items.find((item) => item.op === '?_' && typeOf(item.args).name === dyn.name);
  if (untyped !== undefined) return mismatch('optional_type(dyn)', untyped);
  const other = first && items.find((item) => !isSameType(typeOf(first), typeOf(item)));
  return first && other ? mismatch(typeText(typeOf(first)), other) : [];
}

function argumentProblems(node: Node): readonly Problem[] {
  const { name = '', args = [] } = callOf(node) ?? {};
  // cel-go takes the first argument for the pattern, also in `matches(text, pattern)`.
  const literal = args[name === '.matches' ? 1 : 0];
  if (literal?.op !== 'value') return [];
  const value = literal.args;
  const bare = name.replace(/^\./, '');
  const isInvalid =
    bare === 'matches'
      ? typeof value === 'string' && patternProblem(value) !== undefined
      : (name === 'duration' || name === 'timestamp') &&
        failureOf(() => dispatcher(name, [])([value], () => undefined)) !== undefined;
  return isInvalid ? [{ message: `invalid ${bare} argument`, at: literal.start }] : [];
}

function formatProblems(node: Node, typeOf: TypeOf): readonly Problem[] {
  const [text, list] = callOf(node)?.args ?? [];
  if (text?.op !== 'value' || typeof text.args !== 'string' || list?.op !== 'list') return [];
  let used = 0;
  let at = node.start;
  const checkArgument = (clause: Clause, argument: Node): void => {
    const { name, id } = typeOf(argument.op === '?_' ? argument.args : argument);
    if (name !== dyn.name && !clause.kinds.includes(name)) {
      at = argument.start;
      throw clauseError(clause, id ?? name);
    }
    for (const part of columnsOf(argument).flat()) checkArgument(clause, part);
  };
  const format = text.args;
  const message = failureOf(() =>
    replaceClauses(format, list.args, (clause, argument) => {
      checkArgument(clause, argument);
      used++;
      return '';
    }),
  );
  if (message !== undefined) return [{ message, at }];
  if (used === list.args.length) return [];
  const counts = `(expected ${used}, got ${list.args.length})`;
  return [{ message: `too many arguments supplied to string.format ${counts}`, at }];
}

function failureOf(run: () => unknown): string | undefined {
  try {
    run();
    return undefined;
  } catch (error) {
    if (error instanceof EvaluationError) return error.message;
    throw error;
  }
}
