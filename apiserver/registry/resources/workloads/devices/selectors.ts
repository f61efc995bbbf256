/** CEL expressions that select devices (k8s: dynamic-resource-allocation/cel). */
import {
  compileExpression,
  dyn,
  estimateCost,
  ExpressionError,
  failureText,
  typeNamed,
  type Type,
} from '../../../../cel';
import { forbiddenField, invalidField } from '../../../../machinery/field-error';
import { textAt } from '../../../../machinery/fields';
import { fields, maxBytes, required, untilError, type Check } from '../../validation/check';
import { boundedList } from './device-fields';

const COST_MAX = 1_000_000;
const ENTRIES_MAX = 32;

const stringOf = (most: number): Type => ({ ...typeNamed('string'), most });
const mapOf = (key: Type, value: Type): Type => ({
  ...typeNamed('map', key, value),
  most: ENTRIES_MAX,
});

/** `fieldNames` may also be selected with a dot, and keep their size then. */
function deviceType(fieldNames: readonly string[]): Type {
  const attribute = { ...dyn, most: 64 };
  const attributes = {
    ...mapOf(stringOf(32), attribute),
    fields: new Map(fieldNames.map((name) => [name, attribute])),
  };
  return {
    ...typeNamed('object'),
    fields: new Map([
      ['driver', stringOf(63)],
      ['allowMultipleAllocations', typeNamed('bool')],
      ['attributes', mapOf(stringOf(63), attributes)],
      ['capacity', mapOf(stringOf(63), mapOf(stringOf(32), typeNamed('quantity')))],
    ]),
  };
}

const compiles: Check = (value, at) => {
  const expression = textAt(value);
  const device = deviceType(expression.match(/\w+/g) ?? []);
  const names = new Map([['device', device]]);
  const compiled = compileExpression(expression, names, 'new', { hasBindings: true });
  if (compiled instanceof ExpressionError) {
    return [invalidField(at, expression, failureText(expression, compiled))];
  }
  const { name } = compiled.type;
  if (name !== 'bool' && name !== 'dyn') {
    return [invalidField(at, expression, `must evaluate to bool or the unknown type, not ${name}`)];
  }
  return estimateCost(compiled, device) > COST_MAX
    ? [forbiddenField(at, 'too complex, exceeds cost limit')]
    : [];
};

/** `selectors` of a class or a request. */
export const deviceSelectors = boundedList(
  32,
  fields({ cel: required(fields({ expression: untilError(maxBytes(10 * 1024), compiles) })) }),
);
