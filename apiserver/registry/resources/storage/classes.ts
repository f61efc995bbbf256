/** StorageClasses and VolumeAttributesClasses (k8s: storage/validation). */
import {
  duplicateField,
  forbiddenField,
  invalidField,
  tooLongField,
} from '../../../machinery/field-error';
import type { FieldName } from '../../../machinery/field-names';
import { isTrueAt, listAt, textAt, textsAt } from '../../../machinery/fields';
import { canonicalJson, sameJson } from '../../../machinery/json';
import type { TablePrinter } from '../../../machinery/table';
import type { Strategy } from '../../strategy';
import type { BuiltinKind, GatedKind } from '../builtin-kind';
import * as fill from '../defaults/fill';
import { ageColumn, ageOf, column, nameColumn, printer } from '../printers/columns';
import {
  allChanges,
  always,
  forbiddenValue,
  immutable,
  onChange,
  type ChangeCheck,
} from '../validation/change';
import {
  all,
  each,
  fields,
  isRepeat,
  object,
  oneOf,
  orEmpty,
  present,
  required,
  type Check,
} from '../validation/check';
import { qualifiedName } from '../validation/formats';
import { uniqueBy, uniqueItems, warningsAt } from '../validation/lists';
import { labelNotice } from '../validation/node-labels';

const PARAMETERS_MAX = 512;
const MAP_BYTES_MAX = 256 * 1024;

const provisioner = required((name, at) => qualifiedName(textAt(name).toLowerCase(), at));

/** A map of strings that is passed to a driver. */
export const boundedMap = object((map, at) => {
  const bytes = Object.keys(map).reduce(
    (sum, key) => sum + Buffer.byteLength(key + textAt(map, key)),
    0,
  );
  return bytes > MAP_BYTES_MAX ? [tooLongField(at, MAP_BYTES_MAX)] : [];
});

const parameters = object((map, at) => {
  if (Object.keys(map).length > PARAMETERS_MAX) return [tooLongField(at, PARAMETERS_MAX)];
  return [
    ...('' in map ? [invalidField(at, '', 'field can not be empty.')] : []),
    ...boundedMap(map, at),
  ];
});

const topologyTerm = fields({
  matchLabelExpressions: all(
    each(fields({ values: required(uniqueItems), key: orEmpty(qualifiedName) })),
    uniqueBy('key'),
  ),
});

/** Terms are compared as sets. k8s counts an empty term as a duplicate too. */
const distinctTerms: Check = (value, at) => {
  const seen = new Set(['{}']);
  return listAt(value).flatMap((term, i) => {
    const entries = listAt(term, 'matchLabelExpressions').map(
      (expression) =>
        [textAt(expression, 'key'), [...new Set(textsAt(expression, 'values'))].sort()] as const,
    );
    const isDuplicate = isRepeat(seen, canonicalJson(Object.fromEntries(entries)));
    return isDuplicate ? [duplicateField(`${at}[${i}].matchLabelExpressions`, '')] : [];
  });
};

const defaultClassAnnotations = [
  'storageclass.kubernetes.io/is-default-class',
  'storageclass.beta.kubernetes.io/is-default-class',
];

const storageClassPrinter: TablePrinter = {
  columns: [
    nameColumn,
    column('Provisioner'),
    column('ReclaimPolicy'),
    column('VolumeBindingMode'),
    column('AllowVolumeExpansion'),
    ageColumn,
  ],
  cells: (object, nowMs) => {
    const { annotations } = object.metadata;
    const isDefault = defaultClassAnnotations.some((name) => annotations?.[name] === 'true');
    const name = object.metadata.name ?? '';
    return [
      isDefault ? `${name} (default)` : name,
      textAt(object, 'provisioner'),
      textAt(object, 'reclaimPolicy') || 'Delete',
      textAt(object, 'volumeBindingMode') || 'Immediate',
      isTrueAt(object, 'allowVolumeExpansion'),
      ageOf(object, nowMs),
    ];
  },
};

function updatesForbidden(...names: readonly FieldName[]): ChangeCheck {
  return allChanges(
    ...names.map((name) => onChange(name, forbiddenValue(`updates to ${name} are forbidden.`))),
  );
}

/** Kubernetes' handwritten check counts an empty map in place of an absent one as a change. */
const spelledParameters: Strategy['validateDocument'] = (document, old) =>
  old['parameters'] === undefined && sameJson(document['parameters'], {})
    ? [forbiddenField('parameters', 'updates to parameters are forbidden.')]
    : [];

/** Describes StorageClasses. */
export const storageClassKind: GatedKind = (gates) => ({
  group: 'storage.k8s.io',
  kind: 'StorageClass',
  shortNames: ['sc'],
  returnsDeletedObject: true,
  defaults: fill.absent({ reclaimPolicy: 'Delete', volumeBindingMode: 'Immediate' }),
  validate: always(
    fields({
      provisioner,
      parameters,
      reclaimPolicy: present(oneOf('Delete', 'Retain')),
      volumeBindingMode: oneOf('Immediate', 'WaitForFirstConsumer'),
      allowedTopologies: all(each(topologyTerm), distinctTerms),
    }),
  ),
  validateDocument: gates.isEnabled('DeclarativeClassValidation') ? () => [] : spelledParameters,
  validateUpdate: allChanges(
    (gates.isEnabled('DeclarativeClassValidation') ? immutable : updatesForbidden)(
      'parameters',
      'provisioner',
      'reclaimPolicy',
    ),
    immutable('volumeBindingMode'),
  ),
  warnings: (found) =>
    warningsAt(found, 'allowedTopologies.matchLabelExpressions.key', labelNotice),
  printer: storageClassPrinter,
});

/** A VolumeAttributesClass needs a driver and parameters, and neither may change. */
export const volumeAttributesClassKind: BuiltinKind = {
  group: 'storage.k8s.io',
  kind: 'VolumeAttributesClass',
  shortNames: ['vac'],
  returnsDeletedObject: true,
  validate: always(
    fields({
      driverName: provisioner,
      parameters: required(parameters, 'must contain at least one key/value pair'),
    }),
  ),
  validateUpdate: updatesForbidden('driverName', 'parameters'),
  printer: printer([column('DriverName')], (object) => [textAt(object, 'driverName')]),
};
