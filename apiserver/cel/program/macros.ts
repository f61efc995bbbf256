/**
 * Runs macros. cel-go expands each into a loop over an accumulator, and charges for every part of
 * that expansion. The numbers here are the costs of those parts.
 */
import { MapBuilder } from '../collections';
import { fullTypeName } from '../cel-type';
import { sortBy } from '../library/lists';
import { errorTextOf } from '../library/texts';
import type { Macro } from '../syntax';
import {
  EvaluationError,
  isKind,
  isList,
  isMap,
  kindOf,
  none,
  noSuchOverload,
  optionalOf,
  type CelValue,
} from '../values';
import { CREATION_COSTS, sortingCost } from './call-costs';
import { goTypeOf, rewrapped } from './selections';
import { attempt, truthOf, type Frame, type Plan, type PlanPart, type Step } from './step';

interface Loop {
  readonly range: Step;
  readonly condition: Step | undefined;
  readonly body: Plan;
  /** The index of its first variable among the locals. */
  readonly slot: number;
  readonly hasTwoVariables: boolean;
}

/** Plans a macro whose variables begin at `slot`. */
export function planMacro(macro: Macro, slot: number, plan: PlanPart): Step {
  const { name, variables } = macro;
  const loop: Loop = {
    range: plan(macro.range).run,
    condition: macro.condition && plan(macro.condition, variables).run,
    body: plan(macro.body, variables),
    slot,
    hasTwoVariables: variables.length === 2,
  };
  switch (name) {
    case 'bind':
      return (frame) => {
        frame.locals[slot] = loop.range(frame);
        return loop.body.run(frame);
      };
    case 'optMap':
    case 'optFlatMap':
      return (frame) => mapOptional(loop, name === 'optMap', frame);
    case 'all':
    case 'exists':
      return (frame) => quantify(loop, name === 'exists', frame);
    case 'filter': {
      const item = plan({ op: 'id', args: variables[0] ?? '', start: 0 }, variables);
      const filter = { ...loop, condition: loop.body.run, body: item };
      return (frame) => collect(filter, loop.range(frame), frame);
    }
    case 'map':
    case 'transformList':
      return (frame) => collect(loop, loop.range(frame), frame);
    case 'transformMap':
    case 'transformMapEntry':
      return (frame) => collectMap(loop, name === 'transformMap', frame);
    case 'sortBy':
      return (frame) => sorted(loop, frame);
    default:
      return (frame) => existsOne(loop, frame);
  }
}

/** Sets the variables for each item that meets the condition, until `visit` returns true. */
function iterate(loop: Loop, range: CelValue, frame: Frame, visit: () => unknown): void {
  const { slot, hasTwoVariables, condition } = loop;
  const { locals } = frame;
  if (!isList(range) && !isMap(range)) {
    throw new EvaluationError(
      hasTwoVariables
        ? `unsupported comprehension range type: ${goTypeOf(range)}`
        : `got '${goTypeOf(range)}', expected iterable type`,
    );
  }
  let index = 0;
  for (const item of isList(range) ? range : range.keys) {
    const isIndexed = hasTwoVariables && isList(range);
    locals[slot] = isIndexed ? BigInt(index++) : item;
    if (hasTwoVariables) locals[slot + 1] = isList(range) ? item : (range.get(item) ?? null);
    if (condition !== undefined && !truthOf(condition, frame)) continue;
    if (visit() === true) return;
  }
}

/** An item's error counts only if no other item decides the result. */
function quantify(loop: Loop, decisive: boolean, frame: Frame): boolean {
  const { meter } = frame;
  let result = !decisive as boolean | EvaluationError;
  iterate(loop, loop.range(frame), frame, () => {
    // The loop condition reads the accumulator and tests it; `exists` negates it too.
    meter.charge(decisive ? 3 : 2);
    if (result === decisive) return true;
    meter.charge(1);
    const outcome = attempt(loop.body.run, frame);
    if (outcome === decisive || result === !decisive) result = outcome;
    return false;
  });
  meter.charge(1);
  if (result instanceof EvaluationError) throw result;
  return result;
}

function existsOne(loop: Loop, frame: Frame): boolean {
  let count = 0;
  iterate({ ...loop, condition: loop.body.run }, loop.range(frame), frame, () => {
    frame.meter.charge(2);
    count++;
  });
  frame.meter.charge(2);
  return count === 1;
}

function collect(loop: Loop, range: CelValue, frame: Frame): readonly CelValue[] {
  const { run, constant } = loop.body;
  const items: CelValue[] = [];
  iterate(loop, range, frame, () => {
    // Each step appends a list of one item to the accumulator.
    frame.meter.charge(2 + (constant === undefined ? CREATION_COSTS.list : 0));
    items.push(run(frame));
  });
  frame.meter.charge(1);
  return items;
}

function collectMap(loop: Loop, keepsKeys: boolean, frame: Frame): CelValue {
  const { meter, locals } = frame;
  const map = new MapBuilder();
  const insert = (key: CelValue, value: CelValue): void => {
    meter.spend(5);
    if (map.get(key) === undefined) map.set(key, value);
    else throw new EvaluationError(`insert failed: key ${errorTextOf(key)} already exists`);
  };
  iterate(loop, loop.range(frame), frame, () => {
    meter.charge(keepsKeys ? 3 : 2);
    const value = loop.body.run(frame);
    if (keepsKeys) insert(locals[loop.slot] ?? null, value);
    else if (isMap(value)) for (const key of value.keys) insert(key, value.get(key) ?? null);
    else throw overloadError('cel.@mapInsert', map.build(), value);
  });
  meter.charge(1);
  return map.build();
}

function sorted(loop: Loop, frame: Frame): CelValue {
  const list = loop.range(frame);
  const keys = collect(loop, list, frame);
  if (!isList(list)) throw noSuchOverload();
  frame.meter.charge(2 + sortingCost(keys));
  return sortBy(list, keys, frame.meter.spend);
}

function mapOptional(loop: Loop, wraps: boolean, frame: Frame): CelValue {
  const { meter } = frame;
  const before = meter.cost;
  const optional = loop.range(frame);
  if (!isKind(optional, 'optional')) throw overloadError('hasValue', optional);
  // cel-go evaluates the optional a second time for its value.
  const again = meter.cost - before;
  meter.charge(optional.value === undefined ? 2 : again + (wraps ? 3 : 2));
  if (optional.value === undefined) return none;
  frame.locals[loop.slot] = optional.value;
  const result = loop.body.run(frame);
  return rewrapped(wraps ? optionalOf(result) : result);
}

function overloadError(name: string, ...args: readonly CelValue[]): EvaluationError {
  const types = args.map((arg) => fullTypeName(kindOf(arg)));
  return new EvaluationError(`no such overload: ${name}(${types.join(', ')})`);
}
