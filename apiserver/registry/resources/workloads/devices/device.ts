/** A device of a ResourceSlice, except for its node selection (k8s: resource/validation). */
import type { FeatureGates } from '../../../../features';
import { invalidField } from '../../../../machinery/field-error';
import { objectAt } from '../../../../machinery/fields';
import { isJsonArray } from '../../../../machinery/json';
import { labelValueProblems } from '../../../../machinery/name-validation';
import type { Json, JsonObject } from '../../../../machinery/object';
import {
  all,
  each,
  fields,
  forbidden,
  maxBytes,
  object,
  required,
  text,
  textThat,
  when,
  type Check,
} from '../../validation/check';
import { dnsLabel, qualifiedName } from '../../validation/formats';
import { consumedCounters } from './counters';
import {
  attributeName,
  bindingConditions,
  boundedList,
  deviceTaintEffect,
  entries,
  sizeOf,
} from './device-fields';
import { capacityRequestPolicy } from './request-policy';

const ENTRIES_MAX = 32;

const VALUES_MAX = 48;

function isSemanticVersion(version: string, badNumber: RegExp): boolean {
  const match = /^(\d+\.\d+\.\d+)(?:-([a-z\d.-]+))?(?:\+([a-z\d.-]+))?$/i.exec(version);
  if (match === null) return false;
  const [, release = '', preRelease = '0', build = '0'] = match;
  const ordered = `${release}.${preRelease}`.split('.');
  return (
    ![...ordered, ...build.split('.')].includes('') && !ordered.some((part) => badNumber.test(part))
  );
}

function semanticVersion(gates: FeatureGates): Check {
  const detail = 'must be a string compatible with semver.org spec 2.0.0';
  if (!gates.isEnabled('DRAStricterValues')) {
    return textThat((found) => isSemanticVersion(found, /^0\d+$/), detail);
  }
  return textThat(
    (found) => isSemanticVersion(found, /^(0\d+|\d{19,})$/),
    `${detail}, with at most 18 digits in numbers`,
  );
}

function attribute(gates: FeatureGates): Check {
  const string = maxBytes(64);
  const version = all(semanticVersion(gates), maxBytes(64));
  return all(
    fields({ string, version, strings: each(string), versions: each(version) }),
    (value, at) =>
      sizeOf(value) === 1
        ? []
        : [
            invalidField(
              at,
              sizeOf(value) === 0 ? '' : value,
              'exactly one value must be specified',
            ),
          ],
  );
}

/** The values of all attributes of a device, each a scalar or a list. */
export function attributeValues({ attributes }: JsonObject): readonly (Json | undefined)[] {
  return Object.values(objectAt(attributes)).flatMap((one) => Object.values(objectAt(one)));
}

const valueCount = object((device, at) => {
  const count = attributeValues(device).reduce<number>(
    (sum, value) => sum + (isJsonArray(value) ? value.length : 1),
    0,
  );
  const detail = `the total number of attribute values must not exceed ${VALUES_MAX}`;
  return count > VALUES_MAX ? [invalidField(at, count, detail)] : [];
});

const entryCount = object(({ attributes, capacity }, at) => {
  const count = sizeOf(attributes) + sizeOf(capacity);
  const detail = `the total number of attributes and capacities must not exceed ${ENTRIES_MAX}`;
  return count > ENTRIES_MAX ? [invalidField(at, count, detail)] : [];
});

const exclusive = fields({ requestPolicy: forbidden('allowMultipleAllocations must be true') });

/** A taint of a device, or of a DeviceTaintRule. */
export const deviceTaint = (gates: FeatureGates): Check =>
  fields({
    key: qualifiedName,
    value: text(labelValueProblems),
    effect: required(deviceTaintEffect(gates)),
  });

/** An item of `spec.devices`. */
export const publishedDevice = (gates: FeatureGates): Check =>
  all(
    fields({ name: dnsLabel, attributes: entries(gates, attributeName, attribute(gates)) }),
    entryCount,
    when(() => gates.isEnabled('DRAListTypeAttributes'), valueCount),
    object(({ allowMultipleAllocations, capacity }, at) => {
      const value = allowMultipleAllocations === true ? capacityRequestPolicy(gates) : exclusive;
      return entries(gates, attributeName, value)(capacity, `${at}.capacity`);
    }),
    fields({
      taints: boundedList(gates.isEnabled('DRATaintEffectNone') ? 16 : 4, deviceTaint(gates)),
    }),
    consumedCounters(gates),
    bindingConditions,
  );
