/** The spec of a claim for a volume, by itself and as a template (k8s: core/validation). */
import {
  forbiddenField,
  invalidField,
  requiredField,
  unsupportedField,
} from '../../../machinery/field-error';
import { listAt, textAt, valueAt } from '../../../machinery/fields';
import { labelSelectorErrors } from '../../../machinery/label-validation';
import type { Json, JsonObject } from '../../../machinery/object';
import {
  all,
  fields,
  object,
  oneOf,
  present,
  required,
  type Check,
  type FieldErrors,
} from './check';
import { dnsLabel, dnsSubdomain } from './formats';
import { amountErrors, amountOf, fractionalByteWarnings } from './quantities';

const modes: readonly string[] = [
  'ReadOnlyMany',
  'ReadWriteMany',
  'ReadWriteOnce',
  'ReadWriteOncePod',
];

/** Validates access modes. ReadWriteOncePod cannot be combined with another. */
export const accessModes: Check = (value, at) => {
  const found = listAt(value).map((mode) => textAt(mode));
  const known = found.filter((mode) => modes.includes(mode));
  const isMixed = known.includes('ReadWriteOncePod') && new Set(known).size > 1;
  return [
    ...found
      .filter((mode) => !modes.includes(mode))
      .map((mode) => unsupportedField(at, mode, modes)),
    ...(isMixed
      ? [forbiddenField(at, 'may not use ReadWriteOncePod with other access modes')]
      : []),
  ];
};

/** Whether a volume is a raw block device or has a file system. */
export const volumeMode = oneOf('Block', 'Filesystem');

/** An amount above zero. */
export function positiveErrors(quantity: Json, at: string): FieldErrors {
  return amountOf(quantity) > 0n ? [] : [invalidField(at, quantity, 'must be greater than zero')];
}

function storageErrors(spec: JsonObject, at: string): FieldErrors {
  const storage = valueAt(spec, 'resources', 'requests', 'storage');
  const place = `${at}.resources[storage]`;
  if (storage === undefined) return [requiredField(place, '')];
  const errors = positiveErrors(storage, place);
  return errors.length > 0 ? errors : amountErrors('storage', storage, place);
}

const dataSource = all(
  fields({ name: required(), kind: required() }),
  object((source, at) => {
    const group = textAt(source, 'apiGroup');
    const kind = textAt(source, 'kind');
    const detail = "must be 'PersistentVolumeClaim' when referencing the default apiGroup";
    const isKnown = group !== '' || kind === 'PersistentVolumeClaim';
    return isKnown ? [] : [invalidField(at, kind, detail)];
  }),
  fields({ apiGroup: present(dnsSubdomain), namespace: present(dnsLabel) }),
);

const dataSourcesAgree = object(({ dataSource: source, dataSourceRef: reference }, at) => {
  if (source === undefined || reference === undefined) return [];
  if (textAt(reference, 'namespace') !== '') {
    return [
      invalidField(at, source, 'may not be specified when dataSourceRef.namespace is specified'),
    ];
  }
  const isSame = ['apiGroup', 'kind', 'name'].every(
    (name) => valueAt(source, name) === valueAt(reference, name),
  );
  return isSame ? [] : [invalidField(at, source, 'must match dataSourceRef')];
});

/** `spec` of a PersistentVolumeClaim. */
export const claimSpec = all(
  fields({ accessModes: required(accessModes, 'at least 1 access mode is required') }),
  object((spec, at) => [
    ...labelSelectorErrors(spec['selector'], `${at}.selector`),
    ...storageErrors(spec, at),
  ]),
  fields({
    storageClassName: present(dnsSubdomain),
    volumeMode,
    dataSource,
    dataSourceRef: dataSource,
    volumeAttributesClassName: present(dnsSubdomain),
  }),
  dataSourcesAgree,
);

/** Warnings about the spec of a PersistentVolumeClaim. */
export function claimSpecWarnings(spec: Json | undefined, at: string): readonly string[] {
  return ['requests', 'limits'].flatMap((list) =>
    fractionalByteWarnings(
      valueAt(spec, 'resources', list, 'storage'),
      `${at}.resources.${list}[storage]`,
    ),
  );
}
