/**
 * Chains of fields and indexes, such as `a.b[0].?c.d` (cel-go: interpreter/attributes.go). From
 * the first optional link on, a missing member makes the whole chain `optional.none()`.
 */
import { integerOf, listSchemaOf, schemaOf } from '../collections';
import { fullTypeName } from '../cel-type';
import { isInt64 } from '../library/ranges';
import { errorTextOf } from '../library/texts';
import type { Node } from '../syntax';
import {
  EvaluationError,
  isKind,
  isList,
  isMap,
  kindOf,
  none,
  noSuchOverload,
  optionalOf,
  type CelList,
  type CelValue,
} from '../values';
import { attribute, type Frame, type Plan, type PlanPart, type Step } from './step';

interface Link {
  readonly key: Step;
  readonly isOptional: boolean;
}

/** What the planner contributes to a chain. */
export interface ChainContext {
  readonly plan: PlanPart;
  /** Whether a selection is really the name of a type. */
  readonly isTypeName: (node: Node) => boolean;
  /** Runs a check now, whose failure makes the expression invalid. */
  readonly verify: (check: () => unknown) => void;
}

/** Plans a selection or index, or with `isTest` the `has()` around it. */
export function planChain(node: Node, context: ChainContext, isTest = false): Plan {
  const links: Link[] = [];
  let rest = node;
  while (isLink(rest) && !context.isTypeName(rest)) {
    const [operand, key] = rest.args;
    links.unshift({ key: planKey(key, context), isOptional: rest.op.includes('?') });
    rest = operand;
  }
  const base = context.plan(rest);
  const start = base.resolve ?? base.run;
  const resolve: Step = (frame) => follow(start(frame), links, isTest, frame);
  // The unit of a presence test is not charged, and a conditional has none.
  if (!isTest) return rest.op === '?:' ? { run: resolve, resolve } : attribute(resolve);
  // cel-go makes a bool of an optional chain only here, and not in a branch or an index.
  const run: Step = (frame) => {
    const found = resolve(frame);
    return isKind(found, 'optional') ? found.value !== undefined : found;
  };
  return { run, resolve };
}

function isLink(node: Node): node is Node & { readonly op: '.' | '.?' | '[]' | '[?]' } {
  return node.op === '.' || node.op === '.?' || node.op === '[]' || node.op === '[?]';
}

function planKey(key: Node | string, { plan, verify }: ChainContext): Step {
  if (typeof key === 'string') return () => key;
  const { run, resolve = run, constant } = plan(key);
  if (constant !== undefined) verify(() => qualifier(constant));
  return (frame) => qualifier(resolve(frame));
}

const KEY_KINDS = ['string', 'int', 'uint', 'bool', 'double'];

function qualifier(key: CelValue): CelValue {
  if (KEY_KINDS.includes(kindOf(key))) return key;
  throw new EvaluationError(`invalid qualifier type: ${goTypeOf(key)}`);
}

/** The name that cel-go's errors have for the type of a value. */
export function goTypeOf(value: CelValue): string {
  return `types.${kindOf(value).replace(/^./, (letter) => letter.toUpperCase())}`;
}

function follow(start: CelValue, links: readonly Link[], isTest: boolean, frame: Frame): CelValue {
  let value = start;
  let isOptional = false;
  if (isKind(start, 'optional')) {
    if (start.value === undefined) return none;
    value = unwrapped(start.value);
    isOptional = true;
  }
  for (const link of links) {
    isOptional ||= link.isOptional;
    const key = link.key(frame);
    const member = memberOf(value, key);
    if (member === undefined && isOptional) return none;
    frame.meter.charge(1);
    if (isTest && !isOptional && link === links.at(-1)) return member !== undefined;
    if (member === undefined) {
      const what = isList(value) ? 'index out of bounds' : 'no such key';
      throw new EvaluationError(`${what}: ${errorTextOf(key)}`);
    }
    value = member;
  }
  return isOptional ? optionalOf(value) : value;
}

/** Unwraps an optional and wraps it again, as cel-go does for the value of a name or a branch. */
export function rewrapped(value: CelValue): CelValue {
  if (!isKind(value, 'optional') || value.value === undefined) return value;
  return optionalOf(unwrapped(value.value));
}

/** cel-go unwraps an optional to its Go value, which has no schema and may not convert back. */
function unwrapped(value: CelValue): CelValue {
  if (isKind(value, 'optional')) return unwrapped(value.value ?? null);
  if (['quantity', 'url', 'ip', 'cidr', 'semver'].includes(kindOf(value))) {
    throw new EvaluationError(`unsupported conversion to ref.Val: ${kindOf(value)}`);
  }
  return schemaOf(value)?.plain() ?? value;
}

/** Null and scalars have no members, which is an error only for a plain selection. */
export function memberOf(container: CelValue, key: CelValue): CelValue | undefined {
  if (isMap(container)) {
    if (container.schema !== undefined && typeof key !== 'string') throw noSuchOverload();
    return container.get(key);
  }
  if (isList(container)) return itemOf(container, key);
  const isCheck = typeof container === 'object' && container !== null && 'decide' in container;
  return isCheck && key === 'requestResource' ? container.requestResource : undefined;
}

function itemOf(list: CelList, key: CelValue): CelValue | undefined {
  const index = integerOf(key);
  if (index === undefined || !isInt64(index)) {
    const isNumber = index !== undefined || typeof key === 'number';
    const what = isNumber ? `value ${errorTextOf(key)}` : `type '${fullTypeName(kindOf(key))}'`;
    throw new EvaluationError(`unsupported index ${what} in list`);
  }
  const item = index < 0n ? undefined : list[Number(index)];
  if (item !== undefined && typeof key !== 'bigint' && listSchemaOf(list) !== undefined) {
    throw new EvaluationError(`unsupported index: ${errorTextOf(key)}`);
  }
  return item;
}
