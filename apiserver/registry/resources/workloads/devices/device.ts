/** A device of a ResourceSlice, except for its node selection (k8s: resource/validation). */
import { invalidField, requiredField, tooManyField } from '../../../../machinery/field-error';
import { objectAt } from '../../../../machinery/fields';
import { labelValueProblems } from '../../../../machinery/name-validation';
import type { Json } from '../../../../machinery/object';
import {
  all,
  collect,
  fields,
  forbidden,
  maxBytes,
  object,
  required,
  text,
  textThat,
  type Check,
} from '../../validation/check';
import { dnsLabel, qualifiedName } from '../../validation/formats';
import {
  attributeName,
  bindingConditions,
  boundedList,
  boundedSet,
  deviceTaintEffect,
  keyedBy,
} from './device-fields';
import { capacityRequestPolicy } from './request-policy';

const ENTRIES_MAX = 32;
const KEY_LENGTH_MAX = 96;

const sizeOf = (map: Json | undefined): number => Object.keys(objectAt(map)).length;

/** Keys are reported at the map; a long one is shortened in the path of its value. */
function entries(key: Check, value: Check = all()): Check {
  return object((map, at) =>
    collect(Object.keys(map), (name) => {
      const shown =
        name.length > KEY_LENGTH_MAX ? `${name.slice(0, 47)}...${name.slice(-46)}` : name;
      return [...key(name, at), ...value(map[name], `${at}[${shown}]`)];
    }),
  );
}

/** The `counters` that a counter set has, or that a device consumes. */
export const deviceCounters: Check = (value, at) => {
  const size = sizeOf(value);
  if (size === 0) return [requiredField(at, '')];
  return size > ENTRIES_MAX ? [tooManyField(at, size, ENTRIES_MAX)] : entries(dnsLabel)(value, at);
};

function isSemanticVersion(version: string): boolean {
  const match = /^(\d+\.\d+\.\d+)(?:-([a-z\d.-]+))?(?:\+([a-z\d.-]+))?$/i.exec(version);
  if (match === null) return false;
  const [, release = '', preRelease = '0', build = '0'] = match;
  const ordered = `${release}.${preRelease}`.split('.');
  return (
    ![...ordered, ...build.split('.')].includes('') && !ordered.some((part) => /^0\d+$/.test(part))
  );
}

const attribute = all(
  fields({
    string: maxBytes(64),
    version: all(
      textThat(isSemanticVersion, 'must be a string compatible with semver.org spec 2.0.0'),
      maxBytes(64),
    ),
  }),
  (value, at) =>
    sizeOf(value) === 1
      ? []
      : [invalidField(at, sizeOf(value) === 0 ? '' : value, 'exactly one value must be specified')],
);

const entryCount = object(({ attributes, capacity }, at) => {
  const count = sizeOf(attributes) + sizeOf(capacity);
  const detail = `the total number of attributes and capacities must not exceed ${ENTRIES_MAX}`;
  return count > ENTRIES_MAX ? [invalidField(at, count, detail)] : [];
});

const sharedCapacity = entries(attributeName, capacityRequestPolicy);
const exclusiveCapacity = entries(
  attributeName,
  fields({ requestPolicy: forbidden('allowMultipleAllocations must be true') }),
);

/** An item of `spec.devices`. */
export const publishedDevice = all(
  fields({ name: dnsLabel, attributes: entries(attributeName, attribute) }),
  entryCount,
  object(({ allowMultipleAllocations, capacity }, at) =>
    (allowMultipleAllocations === true ? sharedCapacity : exclusiveCapacity)(
      capacity,
      `${at}.capacity`,
    ),
  ),
  fields({
    taints: boundedList(
      16,
      fields({
        key: qualifiedName,
        value: text(labelValueProblems),
        effect: required(deviceTaintEffect),
      }),
    ),
    consumesCounters: boundedSet(
      2,
      fields({ counterSet: required(dnsLabel), counters: deviceCounters }),
      keyedBy('counterSet'),
    ),
  }),
  bindingConditions,
);
