/** ConfigMaps, Secrets (k8s: core/validation). */
import { keyPairProblem } from '../../../auth';
import {
  forbiddenField,
  invalidField,
  requiredField,
  tooLongField,
} from '../../../machinery/field-error';
import { pathField } from '../../../machinery/field-selector';
import type { FieldName } from '../../../machinery/field-names';
import { isTrueAt, objectAt, textAt, valueAt } from '../../../machinery/fields';
import { isJsonObject, parseJsonText, sameJson } from '../../../machinery/json';
import type { JsonObject, KubernetesObject } from '../../../machinery/object';
import type { Strategy } from '../../strategy';
import type { BuiltinKind } from '../builtin-kind';
import type { Fill } from '../defaults/fill';
import * as fill from '../defaults/fill';
import { column, printer } from '../printers/columns';
import { allChanges, always, immutable } from '../validation/change';
import { eachEntry, object, required, type FieldErrors } from '../validation/check';
import { configKeyProblems } from '../validation/formats';

const contentBytesMax = 1024 * 1024;

const keys = eachEntry((key, _value, at) =>
  configKeyProblems(key).map((problem) => invalidField(at, key, problem)),
);

/** The decoded size of a base64 string, computed without decoding it. */
function decodedBytes(text: string): number {
  return (text.length / 4) * 3 - (/=*$/.exec(text)?.[0].length ?? 0);
}

function sumOf(map: JsonObject, bytesOf: (text: string) => number): number {
  return Object.values(map).reduce<number>((sum, value) => sum + bytesOf(textAt(value)), 0);
}

const configMap = object((map) => {
  const texts = objectAt(map, 'data');
  const binaries = objectAt(map, 'binaryData');
  const twice = Object.keys(texts).filter((key) => Object.hasOwn(binaries, key));
  const bytes = sumOf(texts, (text) => Buffer.byteLength(text)) + sumOf(binaries, decodedBytes);
  return [
    ...keys(texts, 'data'),
    ...twice.map((key) =>
      invalidField(`data[${key}]`, key, 'duplicate of key present in binaryData'),
    ),
    ...keys(binaries, 'binaryData'),
    // The whole object is too long, which k8s writes as an empty index.
    ...(bytes > contentBytesMax ? [tooLongField('[]', contentBytesMax)] : []),
  ];
});

/** Checks the keys that a Secret's type requires. */
function typeErrors(secret: JsonObject): FieldErrors {
  const data = objectAt(secret, 'data');
  const needs = (...names: readonly string[]): FieldErrors =>
    names
      .filter((name) => data[name] === undefined)
      .map((name) => requiredField(`data[${name}]`, ''));
  switch (secret['type']) {
    case 'kubernetes.io/service-account-token': {
      const name = 'kubernetes.io/service-account.name';
      if (textAt(secret, 'metadata', 'annotations', name) !== '') return [];
      return [requiredField(`metadata.annotations[${name}]`, '')];
    }
    case 'kubernetes.io/dockercfg':
      return [...needs('.dockercfg'), ...jsonErrors(data, '.dockercfg')];
    case 'kubernetes.io/dockerconfigjson':
      return [...needs('.dockerconfigjson'), ...jsonErrors(data, '.dockerconfigjson')];
    case 'kubernetes.io/ssh-auth':
      return required()(data['ssh-privatekey'], 'data[ssh-privatekey]');
    case 'kubernetes.io/tls':
      return needs('tls.crt', 'tls.key');
    case 'kubernetes.io/basic-auth': {
      const missing = needs('username', 'password');
      return missing.length === 2 ? missing : [];
    }
    default:
      return [];
  }
}

function jsonErrors(data: JsonObject, key: string): FieldErrors {
  if (data[key] === undefined) return [];
  const parsed = parseJsonText(Buffer.from(textAt(data, key), 'base64').toString('utf8'));
  if (parsed.kind === 'parsed' && isJsonObject(parsed.value ?? {})) return [];
  const detail = parsed.kind === 'parsed' ? 'must be a JSON object' : parsed.message;
  return [invalidField(`data[${key}]`, '<secret contents redacted>', detail)];
}

const secret = object((found) => {
  const data = objectAt(found, 'data');
  return [
    ...keys(data, 'data'),
    ...(sumOf(data, decodedBytes) > contentBytesMax ? [tooLongField('data', contentBytesMax)] : []),
    ...typeErrors(found),
  ];
});

const FROZEN = 'field is immutable when `immutable` is set';

/** Once `immutable` is set, neither the data nor the flag may change. */
function frozen(now: KubernetesObject, old: KubernetesObject): FieldErrors {
  if (!isTrueAt(old, 'immutable')) return [];
  return [
    ...(isTrueAt(now, 'immutable') ? [] : [forbiddenField('immutable', FROZEN)]),
    ...['data', 'binaryData']
      .filter((name) => !sameJson(valueAt(now, name), valueAt(old, name)))
      .map((name) => forbiddenField(name, FROZEN)),
  ];
}

/** Kubernetes counts an empty map in place of an absent one as a change of this field. */
function frozenWhenAbsent(name: 'data' | 'binaryData'): Strategy['validateDocument'] {
  return (document, old) =>
    isTrueAt(old, 'immutable') && old[name] === undefined && sameJson(document[name], {})
      ? [forbiddenField(name, FROZEN)]
      : [];
}

/** `stringData` is a way to write `data`: it is stored encoded and never returned. */
const mergeStringData: Fill = ({ stringData, ...rest }) => {
  if (!isJsonObject(stringData)) return rest;
  const encoded = Object.entries(stringData).map(
    ([key, value]) => [key, Buffer.from(textAt(value)).toString('base64')] as const,
  );
  return { ...rest, data: { ...objectAt(rest, 'data'), ...Object.fromEntries(encoded) } };
};

function tlsWarnings({ type, data }: KubernetesObject): readonly string[] {
  if (type !== 'kubernetes.io/tls') return [];
  const pem = (key: string): string => Buffer.from(textAt(data, key), 'base64').toString();
  const problem = keyPairProblem(pem('tls.crt'), pem('tls.key'));
  return problem === undefined ? [] : [problem];
}

function sizeOf(object: KubernetesObject, field: FieldName): number {
  return Object.keys(objectAt(object, field)).length;
}

/** Describes ConfigMaps. */
export const configMapKind: BuiltinKind = {
  group: '',
  kind: 'ConfigMap',
  shortNames: ['cm'],
  validate: always(configMap),
  validateUpdate: frozen,
  validateDocument: frozenWhenAbsent('binaryData'),
  printer: printer([column('Data')], (object) => [
    sizeOf(object, 'data') + sizeOf(object, 'binaryData'),
  ]),
};

/** Describes Secrets. */
export const secretKind: BuiltinKind = {
  group: '',
  kind: 'Secret',
  defaults: fill.all(fill.emptyText({ type: 'Opaque' }), mergeStringData),
  validate: always(secret),
  validateUpdate: allChanges(immutable('type'), frozen),
  validateDocument: frozenWhenAbsent('data'),
  warnings: tlsWarnings,
  selectableFields: [pathField('type')],
  printer: printer([column('Type'), column('Data')], (object) => [
    textAt(object, 'type'),
    sizeOf(object, 'data'),
  ]),
};
