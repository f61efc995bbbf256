/** A device of a ResourceSlice, except for its node selection (k8s: resource/validation). */
import type { FeatureGates } from '../../../../features';
import { invalidField } from '../../../../machinery/field-error';
import { labelValueProblems } from '../../../../machinery/name-validation';
import {
  all,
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
    fields({ name: dnsLabel, attributes: entries(gates, attributeName, attribute) }),
    entryCount,
    object(({ allowMultipleAllocations, capacity }, at) => {
      const value = allowMultipleAllocations === true ? capacityRequestPolicy : exclusive;
      return entries(gates, attributeName, value)(capacity, `${at}.capacity`);
    }),
    fields({
      taints: boundedList(gates.isEnabled('DRATaintEffectNone') ? 16 : 4, deviceTaint(gates)),
    }),
    consumedCounters(gates),
    bindingConditions,
  );
