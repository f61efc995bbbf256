/** In which amounts the capacity of a shared device may be requested (k8s: resource/validation). */
import type { FeatureGates } from '../../../../features';
import {
  forbiddenField,
  invalidField,
  requiredField,
  type FieldError,
} from '../../../../machinery/field-error';
import { objectAt, textAt, textsAt } from '../../../../machinery/fields';
import { isJsonObject } from '../../../../machinery/json';
import type { Json, JsonObject } from '../../../../machinery/object';
import { formatQuantity, parseQuantity } from '../../../../machinery/quantity';
import { object, textThat, type Check } from '../../validation/check';
import { amountOf } from '../../validation/quantities';
import { boundedSet } from './device-fields';

const UNIT = 1_000_000_000n;

const MILLI = 1_000_000n;

/** What amounts are compared by. Without fractions, they are rounded away from zero. */
function comparable(gates: FeatureGates, quantity: Json): bigint {
  const amount = amountOf(quantity);
  if (gates.isEnabled('DRAFractionalCapacityRange')) return amount;
  return (amount + (amount < 0n ? 1n - UNIT : UNIT - 1n)) / UNIT;
}

const exceeds = (quantity: string, bound: string): boolean => amountOf(quantity) > amountOf(bound);

interface Bounds {
  readonly capacity: string;
  readonly preset: string;
  readonly gates: FeatureGates;
}

/** Checks the `requestPolicy` of a capacity. */
export const capacityRequestPolicy = (gates: FeatureGates): Check =>
  object(({ value, requestPolicy }, parent) => {
    const at = `${parent}.requestPolicy`;
    const { validValues, validRange, default: preset } = objectAt(requestPolicy);
    if (validValues === undefined && validRange === undefined) return [];
    if (validValues !== undefined && validRange !== undefined) {
      const both = 'cannot specify "validValues" and "validRange" at the same time';
      return [forbiddenField(at, `exactly one policy can be specified, ${both}`)];
    }
    const field = validValues === undefined ? 'validRange' : 'validValues';
    if (typeof preset !== 'string') {
      return [requiredField(`${at}.default`, `required when ${field} is defined`)];
    }
    const bounds = { capacity: textAt(value), preset, gates };
    return isJsonObject(validRange)
      ? [...rangeErrors(validRange, bounds, `${at}.${field}`)]
      : [...valueErrors(textsAt(validValues), bounds, `${at}.${field}`)];
  });

function* valueErrors(
  values: readonly string[],
  { capacity, preset, gates }: Bounds,
  at: string,
): Iterable<FieldError> {
  const most = 10;
  for (const [i, value] of values.entries()) {
    if (!exceeds(values[i - 1] ?? value, value)) continue;
    yield invalidField(`${at}[${i}]`, value, 'values must be sorted in ascending order');
  }
  const fits = textThat(
    (value) => !exceeds(value, capacity),
    `option is larger than capacity value: ${capacity}`,
  );
  yield* boundedSet(most, fits, (value) => String(comparable(gates, value)))(values, at);
  if (values.length > most || !values.some((value) => amountOf(value) === amountOf(preset))) {
    yield invalidField(at, preset, 'default value is not valid according to the requestPolicy');
  }
}

function* rangeErrors(
  { min, max, step }: JsonObject,
  { capacity, preset, gates }: Bounds,
  at: string,
): Iterable<FieldError> {
  if (typeof min !== 'string') {
    yield requiredField(`${at}.min`, 'required when validRange is defined');
    return;
  }
  const invalid = (field: string, value: string, detail: string): FieldError =>
    invalidField(`${at}.${field}`, value, detail);
  const isAtDefault = gates.isEnabled('DRAPolicyErrorsAtDefault');
  const outside = (bound: string, detail: string): FieldError =>
    invalid(isAtDefault ? 'default' : bound, preset, `default is ${detail}`);
  const tooLarge = `is larger than capacity value: ${capacity}`;
  if (exceeds(min, capacity)) yield invalid('min', min, `min ${tooLarge}`);
  if (exceeds(min, preset)) yield outside('min', `less than min: ${min}`);
  if (typeof max === 'string') {
    if (exceeds(min, max)) yield invalid('max', min, `min is larger than max: ${max}`);
    if (exceeds(max, capacity)) yield invalid('max', max, `max ${tooLarge}`);
    if (exceeds(preset, max)) yield outside('max', `more than max: ${max}`);
  }
  const given = Object.entries({ default: preset, min, max, step }).flatMap(([name, value]) =>
    typeof value === 'string' ? [{ name, value }] : [],
  );
  const tooFine = given.filter(({ value }) => amountOf(value) % MILLI !== 0n);
  if (tooFine.length > 0 && gates.isEnabled('DRAFractionalCapacityRange')) {
    const detail = 'value cannot be represented as a milli value';
    yield* tooFine.map(({ name, value }) => invalid(name, value, detail));
    return;
  }
  if (typeof step !== 'string') return;
  // Before the change, Kubernetes divides by zero, and fails the request.
  if (amountOf(step) === 0n || (isAtDefault && amountOf(step) < 0n)) {
    yield invalid('step', step, 'must be greater than zero');
    return;
  }
  const family = parseQuantity(min)?.family ?? 'decimal';
  const next = formatQuantity({ nanos: amountOf(min) + amountOf(step), family });
  if (exceeds(next, capacity)) yield invalid('step', step, `one step ${next} ${tooLarge}`);
  for (const value of typeof max === 'string' ? [preset, max] : [preset]) {
    if ((comparable(gates, value) - comparable(gates, min)) % comparable(gates, step) === 0n)
      continue;
    yield invalid('step', value, `value is not a multiple of a given step (${step}) from (${min})`);
  }
}
