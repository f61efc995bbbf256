/** CEL expressions that select devices (k8s: dynamic-resource-allocation/cel). */
import {
  compileExpression,
  dyn,
  estimateCost,
  ExpressionError,
  failureText,
  typeNamed,
  type Origin,
  type Type,
} from '../../../../cel';
import type { FeatureGates } from '../../../../features';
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

/** The CEL type of `device`. Attributes in `fieldNames` keep their size bound after a dot too. */
function deviceType(fieldNames: readonly string[], hasSharing: boolean): Type {
  const attribute = { ...dyn, most: 64 };
  const attributes = {
    ...mapOf(stringOf(32), attribute),
    fields: new Map(fieldNames.map((name) => [name, attribute])),
  };
  return {
    ...typeNamed('object'),
    fields: new Map([
      ['driver', stringOf(63)],
      ...(hasSharing ? [['allowMultipleAllocations', typeNamed('bool')] as const] : []),
      ['attributes', mapOf(stringOf(63), attributes)],
      ['capacity', mapOf(stringOf(63), mapOf(stringOf(32), typeNamed('quantity')))],
    ]),
  };
}

const compiles =
  (gates: FeatureGates, origin: Origin): Check =>
  (value, at) => {
    const expression = textAt(value);
    const hasSharing = origin !== 'new' || gates.isEnabled('DRAConsumableCapacity');
    const device = deviceType(expression.match(/\w+/g) ?? [], hasSharing);
    const names = new Map([['device', device]]);
    const compiled = compileExpression(expression, names, origin, { gates, hasBindings: true });
    if (compiled instanceof ExpressionError) {
      return [invalidField(at, expression, failureText(expression, compiled))];
    }
    const { name } = compiled.type;
    if (name !== 'bool' && name !== 'dyn') {
      return [
        invalidField(at, expression, `must evaluate to bool or the unknown type, not ${name}`),
      ];
    }
    return estimateCost(compiled, device, gates) > COST_MAX
      ? [forbiddenField(at, 'too complex, exceeds cost limit')]
      : [];
  };

/** `selectors` of a class or a request. */
export function deviceSelectors(gates: FeatureGates, origin: Origin = 'new'): Check {
  const expression = untilError(maxBytes(10 * 1024), compiles(gates, origin));
  return boundedList(32, fields({ cel: required(fields({ expression })) }));
}
