/**
 * The parameter `shardSelector` of lists and watches. It has the syntax of CEL, but is never
 * evaluated. Only this form is allowed, once or joined by `||`:
 *
 *   shardRange(object.metadata.uid, '0x0000000000000000', '0x8000000000000000')
 */
import { ExpressionError, parseExpression, qualifiedName, type Node } from '../../cel';
import type { FeatureGates } from '../../features';
import { goQuote } from '../../machinery/go-quote';
import { ApiError, badRequest } from '../../machinery/status';
import { SHARD_FIELDS, type HashRange, type Shard, type ShardField } from '../../storage';

interface Term extends HashRange {
  readonly field: ShardField;
}

class SelectorError extends Error {}

const DIGITS = 16;
/** The end of the last range, 2^64, is the only bound with a digit more. */
const END = `0x1${'0'.repeat(DIGITS)}`;

const pathOf = (field: ShardField): string => `object.metadata.${field}`;
const hexOf = (bound: bigint): string => `0x${bound.toString(16).padStart(DIGITS, '0')}`;

/** The shard that a request asks for. Without the gate, the parameter is ignored. */
export function requestedShard(query: URLSearchParams, gates: FeatureGates): Shard | undefined {
  const text = query.get('shardSelector') ?? '';
  if (text === '' || !gates.isEnabled('ShardedListAndWatch')) return undefined;
  try {
    return parseShard(text.trim());
  } catch (error) {
    if (!(error instanceof SelectorError || error instanceof ExpressionError)) throw error;
    const prefix = error instanceof ExpressionError ? 'CEL parse error: ' : '';
    const message = `invalid shard selector: ${prefix}${error.message}`;
    if (gates.isEnabled('BadShardIsBadRequest')) throw badRequest(message);
    throw new ApiError({ code: 500, reason: '', message });
  }
}

/** The selector in the form in which a list echoes it. */
export function shardText({ field, ranges }: Shard): string {
  return ranges
    .map(({ start, end }) => `shardRange(${pathOf(field)}, '${hexOf(start)}', '${hexOf(end)}')`)
    .join(' || ');
}

function parseShard(text: string): Shard {
  if (text === '')
    fail('empty shard selector is not allowed; omit the parameter for unfiltered lists');
  const ranges = termsOf(parseExpression(text));
  const [{ field }] = ranges;
  const other = ranges.find((term) => term.field !== field);
  if (other === undefined) return { field, ranges };
  const both = `"${pathOf(field)}" and "${pathOf(other.field)}"`;
  return fail(`all shard ranges must use the same field, got ${both}`);
}

function termsOf(node: Node): readonly [Term, ...Term[]] {
  if (node.op === '||') return [...termsOf(node.args[0]), ...termsOf(node.args[1])];
  if (node.op !== 'call') fail('expected shardRange() call or || operator');
  const [name, args] = node.args;
  if (name !== 'shardRange')
    fail(`unsupported function ${goQuote(name)}; only shardRange() and || are allowed`);
  if (args.length !== 3) fail(`shardRange() requires exactly 3 arguments, got ${args.length}`);
  const [path, first, second] = args as [Node, Node, Node];
  const field = fieldOf(path);
  const start = boundOf(first, 'hexStart');
  const end = boundOf(second, 'hexEnd');
  if (start >= end) fail(`shard range start ${hexOf(start)} must be less than end ${hexOf(end)}`);
  return [{ field, start, end }];
}

function fieldOf(node: Node): ShardField {
  const path =
    qualifiedName(node) ??
    fail('shardRange() first argument: expected field path (e.g. object.metadata.uid)');
  const supported = SHARD_FIELDS.map(pathOf).join(', ');
  return (
    SHARD_FIELDS.find((field) => pathOf(field) === path) ??
    fail(`unsupported field path ${goQuote(path)}; supported: ${supported}`)
  );
}

function boundOf({ op, args: text }: Node, name: string): bigint {
  if (op !== 'value' || typeof text !== 'string')
    fail(`${name} must be a string literal (e.g. '0xff')`);
  const shown = goQuote(text);
  if (!text.startsWith('0x')) fail(`${name} must have '0x' prefix, got ${shown}`);
  const digits = text.slice(2);
  if (digits === '') fail(`${name}: hex value is required after '0x'`);
  if (digits.length > DIGITS + 1)
    fail(`${name}: hex value too long (${digits.length} chars, max 17): ${goQuote(digits)}`);
  const [wrong] = /[^0-9a-f]/u.exec(digits) ?? [];
  if (wrong !== undefined) fail(`${name}: invalid hex character ${goQuote(wrong)} in ${shown}`);
  if (digits.length > DIGITS && text !== END)
    fail(`${name}: 17-digit hex value must be '${END}' (2^64), got ${shown}`);
  if (digits.length < DIGITS) {
    const meant = `(did you mean "${hexOf(BigInt(text))}"?)`;
    fail(`${name} must be a 0x-prefixed 16-digit hex value, got ${shown} ${meant}`);
  }
  return BigInt(text);
}

function fail(problem: string): never {
  throw new SelectorError(problem);
}
