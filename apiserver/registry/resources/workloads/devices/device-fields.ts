/** Checks that the kinds of resource.k8s.io share (k8s: resource/validation). */
import type { FeatureGates } from '../../../../features';
import {
  duplicateField,
  invalidField,
  requiredField,
  tooLongField,
  tooManyField,
} from '../../../../machinery/field-error';
import type { FieldName } from '../../../../machinery/field-names';
import { listAt, objectAt, textAt, textsAt } from '../../../../machinery/fields';
import { encodeJson, isJsonObject } from '../../../../machinery/json';
import { mismatch } from '../../../../machinery/name-validation';
import type { Json } from '../../../../machinery/object';
import {
  all,
  collect,
  distinct,
  each,
  eachEntry,
  fields,
  isRepeat,
  isUnset,
  maxBytes,
  maxItems,
  object,
  oneOf,
  optional,
  required,
  text,
  textThat,
  untilError,
  when,
  type Check,
} from '../../validation/check';
import { dnsSubdomain, qualifiedName } from '../../validation/formats';
import { listThat, uniqueItems } from '../../validation/lists';
import { notNegative } from '../../validation/quantities';
import { driverName } from '../../validation/volumes';

/** A list whose items are checked only if there are not too many. */
export function boundedList(most: number, item: Check): Check {
  return untilError(maxItems(most), each(item));
}

/** Like {@link boundedList}, and no two items may have the same key. */
export function boundedSet(
  most: number,
  item: Check,
  keyOf: (item: Json) => string = textAt,
): Check {
  const unique: Check = (value, at) => {
    const seen = new Set<string>();
    return collect(listAt(value), (found, i) =>
      isRepeat(seen, keyOf(found)) ? [duplicateField(`${at}[${i}]`, keyOf(found))] : [],
    );
  };
  return untilError(maxItems(most), all(each(item), unique));
}

/** The number of entries of a map. */
export const sizeOf = (map: Json | undefined): number => Object.keys(objectAt(map)).length;

const KEY_LENGTH_MAX = 96;

/** Checks the keys and values of a map. A long key is shortened in the path of its value. */
export function entries(gates: FeatureGates, key: Check, value: Check = all()): Check {
  const isKeyAtMap = gates.isEnabled('DRAKeyErrorsAtMap');
  return object((map, at) =>
    collect(Object.keys(map), (name) => {
      const shown =
        name.length > KEY_LENGTH_MAX ? `${name.slice(0, 47)}...${name.slice(-46)}` : name;
      const path = `${at}[${shown}]`;
      return [...key(name, isKeyAtMap ? at : path), ...value(map[name], path)];
    }),
  );
}

/** Takes the key of an item from one of its fields. */
export function keyedBy(field: FieldName): (item: Json) => string {
  return (item) => textAt(item, field);
}

/** Subdomains, separated by slashes. */
export const poolName = required(
  all(maxBytes(253), (name, at) =>
    collect(textAt(name).split('/'), (part) => dnsSubdomain(part, at)),
  ),
);

const identifierPattern = '[A-Za-z_][A-Za-z0-9_]*';
const identifierExpression = new RegExp(`^${identifierPattern}$`);
const identifierRule =
  "a valid C identifier must start with alphabetic character or '_', followed by a string of " +
  "alphanumeric characters or '_'";
const identifierExamples = ['my_name', 'MY_NAME', 'MyName'];

const identifier = all(
  maxBytes(32),
  text((name) =>
    mismatch(name, identifierExpression, identifierRule, identifierPattern, ...identifierExamples),
  ),
);

/** `[domain/]identifier` */
export const attributeName = optional((value, at) => {
  const [name, domain, ...more] = textAt(value).split('/').reverse();
  if (more.length > 0) return [invalidField(at, value, 'must not contain more than one slash')];
  if (domain === undefined) return identifier(name, at);
  return [
    ...(domain === ''
      ? [invalidField(at, '', 'the domain must not be empty')]
      : driverName(domain, at)),
    ...(name === '' ? [invalidField(at, '', 'the name must not be empty')] : identifier(name, at)),
  ];
});

/** A map of the capacities that a request asks for, or that its allocation consumes. */
export function capacityAmounts(gates: FeatureGates): Check {
  const most = 32;
  const bounded: Check = (map, at) =>
    sizeOf(map) > most ? [tooManyField(at, sizeOf(map), most)] : [];
  return when(
    () => gates.isEnabled('DRAStricterValues'),
    entries(gates, attributeName),
    untilError(
      bounded,
      eachEntry((_, amount, at) => notNegative(amount, at)),
    ),
  );
}

/** The field `skipNodeOperations`. A name that this version does not know is allowed. */
export const skippedOperations: Check = all(
  uniqueItems,
  listThat(
    (names) =>
      !names.includes('NodePrepareResources') ||
      names.includes('NodeUnprepareResources') ||
      names.includes('*'),
    'NodePrepareResources cannot be skipped unless NodeUnprepareResources is also skipped',
  ),
);

const DRIVER_DATA_BYTES_MAX = 10 * 1024;

/** A JSON object that only its driver understands. */
export const driverData: Check = (value, at) => {
  if (value === undefined || value === null) return [requiredField(at, '')];
  if (encodeJson(value).length > DRIVER_DATA_BYTES_MAX)
    return [tooLongField(at, DRIVER_DATA_BYTES_MAX)];
  return isJsonObject(value)
    ? []
    : [invalidField(at, '<value omitted>', 'must be a valid JSON object')];
};

/** An item of `config`. */
export const deviceConfiguration = fields({
  opaque: required(fields({ driver: driverName, parameters: driverData })),
});

export function deviceTaintEffect(gates: FeatureGates): Check {
  return oneOf(
    'NoExecute',
    'NoSchedule',
    ...(gates.isEnabled('DRATaintEffectNone') ? ['None'] : []),
  );
}

const conditionTypes = all(boundedList(4, qualifiedName), distinct());

function neededBy(field: FieldName, other: FieldName): Check {
  return object((device, at) =>
    isUnset(device[field]) && !isUnset(device[other])
      ? [invalidField(`${at}.${field}`, null, `${field} are required to use ${other}`)]
      : [],
  );
}

/** Checks the binding conditions of a device or of an allocation result. */
export const bindingConditions = all(
  fields({ bindingConditions: conditionTypes, bindingFailureConditions: conditionTypes }),
  object((device, at) => {
    const types = new Set(textsAt(device, 'bindingConditions'));
    const check = each(
      textThat(
        (type) => !types.has(type),
        'bindingFailureConditions must not overlap with bindingConditions',
      ),
    );
    return check(device['bindingFailureConditions'], `${at}.bindingFailureConditions`);
  }),
  neededBy('bindingConditions', 'bindingFailureConditions'),
  neededBy('bindingFailureConditions', 'bindingConditions'),
);
