/** The counters that the devices of a pool share (k8s: resource/validation). */
import type { FeatureGates } from '../../../../features';
import { invalidField, requiredField, tooManyField } from '../../../../machinery/field-error';
import type { FieldName } from '../../../../machinery/field-names';
import { objectAt, objectsAt, textAt } from '../../../../machinery/fields';
import type { Json } from '../../../../machinery/object';
import { all, each, fields, object, required, type Check } from '../../validation/check';
import { dnsLabel } from '../../validation/formats';
import { notNegative } from '../../validation/quantities';
import { byName } from '../pod/container-lists';
import { boundedSet, entries, keyedBy, sizeOf } from './device-fields';

const COUNTERS_MAX = 32;

/** A list of at most `most` sets of counters, each named by the field `key`. */
function counterSets(gates: FeatureGates, key: FieldName, most: number, counter?: Check): Check {
  const counters: Check = (value, at) => {
    const size = sizeOf(value);
    if (size === 0) return [requiredField(at, '')];
    if (size > COUNTERS_MAX) return [tooManyField(at, size, COUNTERS_MAX)];
    return entries(gates, dnsLabel, counter)(value, at);
  };
  const set = fields({ [key]: required(dnsLabel), counters });
  if (gates.isEnabled('DRASeparateCounterSlices')) return boundedSet(most, set, keyedBy(key));
  return all(boundedSet(Infinity, set, keyedBy(key)), totalCount);
}

function totalCount(sets: Json | undefined, at: string): ReturnType<Check> {
  const count = objectsAt(sets).reduce((sum, { counters }) => sum + sizeOf(counters), 0);
  const detail = `the total number of counters must not exceed ${COUNTERS_MAX}`;
  return count > COUNTERS_MAX ? [invalidField(at, count, detail)] : [];
}

const consumedAmount = object(({ value }, at) =>
  value === undefined
    ? [invalidField(at, '', 'must specify one of: `value`, `valueFrom`')]
    : notNegative(value, `${at}.value`),
);

/** Checks the `consumesCounters` of a device. */
export function consumedCounters(gates: FeatureGates): Check {
  const counter = gates.isEnabled('DRAStricterValues') ? consumedAmount : undefined;
  return fields({ consumesCounters: counterSets(gates, 'counterSet', 2, counter) });
}

/** Devices consume only the counters of their own slice. */
const ownCounters = object((spec, at) => {
  const sets = byName(objectsAt(spec, 'sharedCounters'));
  const missing = (what: string): string =>
    `must reference a ${what} defined in the ResourceSlice sharedCounters`;
  const consumption = object(({ counterSet, counters }, path) => {
    const set = sets.get(textAt(counterSet));
    if (set === undefined)
      return [invalidField(`${path}.counterSet`, counterSet, missing('counterSet'))];
    return Object.keys(objectAt(counters))
      .filter((name) => !Object.hasOwn(objectAt(set, 'counters'), name))
      .map((name) => invalidField(`${path}.counters`, name, missing('counter')));
  });
  return fields({ devices: each(fields({ consumesCounters: each(consumption) })) })(spec, at);
});

/** Checks the spec of a ResourceSlice. */
export function sharedCounters(gates: FeatureGates): Check {
  const sets = fields({ sharedCounters: counterSets(gates, 'name', 8) });
  return gates.isEnabled('DRASeparateCounterSlices') ? sets : all(ownCounters, sets);
}
