/** Finds the strings that an expression can return, as opposed to those that it only tests for. */
import type { Node } from './syntax';

/** The methods whose last argument becomes a part of their result. */
const RETURNING_LAST = new Set(
  'map transformList transformMap optMap optFlatMap of or orValue replace'.split(' '),
);

/** A string literal, and the index of its first character in the expression's text. */
export interface StringLiteral {
  readonly value: string;
  readonly start: number;
}

/** The literals that can become a part of the result. */
export function resultLiterals(node: Node): readonly StringLiteral[] {
  if (node.op !== 'value') return resultParts(node).flatMap(resultLiterals);
  return typeof node.args === 'string' ? [{ value: node.args, start: node.start }] : [];
}

function resultParts(node: Node): readonly Node[] {
  if (node.op === '+' || node.op === 'list') return node.args;
  if (node.op === '?:') return node.args.slice(1);
  if (node.op === '?_') return [node.args];
  if (node.op === 'map') return node.args.map(([, value]) => value);
  if (node.op === 'call') return node.args[1];
  if (node.op === '.' || node.op === '.?' || node.op === '[]' || node.op === '[?]') {
    return [node.args[0]];
  }
  if (node.op !== 'rcall') return [];
  const [name, receiver, args] = node.args;
  return RETURNING_LAST.has(name) ? [receiver, ...args.slice(-1)] : [receiver];
}
