/**
 * Which resources are encrypted with which keys, by Kubernetes' EncryptionConfiguration:
 *
 *   apiVersion: apiserver.config.k8s.io/v1
 *   kind: EncryptionConfiguration
 *   resources:
 *     - resources: [secrets, '*.apps']
 *       providers:
 *         - aesgcm: { keys: [{ name: key2, secret: <base64> }, { name: key1, secret: <base64> }] }
 *         - identity: {}
 *
 * The first key of the first provider encrypts what is written, all of them decrypt what is read.
 */
import { utf8 } from '../../base/encoding/bytes';
import { ConfigError, parseConfig, type ConfigField } from '../machinery/config-field';
import { duplicateField, invalidField, requiredField } from '../machinery/field-error';
import { canonicalName, checkResourceName, wildcardsOf } from './encrypted-resources';

/** The providers that encrypt with a local key. */
export type CipherName = 'aesgcm' | 'aescbc' | 'secretbox';

/** One key of a provider, and the prefix of the values that it encrypts. */
export interface EncryptedForm {
  readonly kind: CipherName;
  readonly prefix: Uint8Array;
  readonly secret: Uint8Array;
}

/** One form in which a value may be stored. */
export type StoredForm = { readonly kind: 'identity' } | EncryptedForm;

/** The stored forms of some resources. New values use the first. */
export interface EncryptionRule {
  /** `secrets`, `deployments.apps`, `*.apps`, `*.` (the core group), `*.*`. */
  readonly resources: readonly string[];
  readonly forms: readonly StoredForm[];
}

const TYPES = [
  { apiVersion: 'apiserver.config.k8s.io/v1', kind: 'EncryptionConfiguration' },
  { apiVersion: 'v1', kind: 'EncryptionConfig' },
] as const;
const SECRET_LENGTHS = { aesgcm: [16, 24, 32], aescbc: [16, 24, 32], secretbox: [32] };
const SUPPORTED = 'aesgcm, aescbc, secretbox or identity';

/** Reads the file; throws a `ConfigError` in which no secret occurs. */
export function parseEncryptionConfig(text: string): readonly EncryptionRule[] {
  const { resources } = parseConfig(text, { types: TYPES }, 'resources');
  const rules: EncryptionRule[] = [];
  for (const item of resources.items()) rules.push(ruleOf(item, rules));
  if (rules.length === 0) resources.refuse(requiredField(resources.path, ''));
  const canonical = rules.map((rule) => ({
    ...rule,
    resources: rule.resources.map(canonicalName),
  }));
  return [...canonical, ...fallbackRules(rules)];
}

/**
 * keelson 0.1.0 did not match a name with a trailing dot, and stored such a resource under a
 * wildcard's key or in plain text. Those values stay readable until the dot is removed.
 */
function fallbackRules(rules: readonly EncryptionRule[]): readonly EncryptionRule[] {
  const names = rules.flatMap(({ resources }) => resources);
  const dotted = names.filter((name) => name !== canonicalName(name)).map(canonicalName);
  return dotted.map((name) => {
    const matches = [name, ...wildcardsOf(name)];
    const used = rules.find(({ resources }) => resources.some((each) => matches.includes(each)));
    return { resources: [name], forms: used?.forms ?? [{ kind: 'identity' }] };
  });
}

function ruleOf(field: ConfigField, earlier: readonly EncryptionRule[]): EncryptionRule {
  const { resources, providers } = field.fields('resources', 'providers');
  const earlierNames = earlier.flatMap((rule) => rule.resources);
  for (const item of resources.items()) checkResourceName(item, earlierNames);
  const names = resources.texts();
  if (names.length === 0) resources.refuse(requiredField(resources.path, ''));
  const forms = providers.items().flatMap(formsOf);
  if (forms.length === 0) providers.refuse(requiredField(providers.path, ''));
  return { resources: names, forms };
}

function formsOf(provider: ConfigField): readonly StoredForm[] {
  const { path } = provider;
  const known = provider.fields('aesgcm', 'identity', 'aescbc', 'secretbox', 'kms');
  const given = Object.entries(known).filter(([, { value }]) => value !== undefined);
  const [name, field] = given[0] ?? [];
  if (field === undefined) provider.refuse(requiredField(path, SUPPORTED));
  if (given.length > 1) throw new ConfigError(`${path}: only one provider may be set`);
  if (name === 'identity') {
    field.checkEmpty('write "identity: {}", and give any other provider a list item of its own');
    return [{ kind: 'identity' }];
  }
  if (name === 'aesgcm' || name === 'aescbc' || name === 'secretbox') return keysOf(name, field);
  throw new ConfigError(`${field.path}: not supported by keelson: use ${SUPPORTED}`);
}

function keysOf(kind: CipherName, provider: ConfigField): readonly StoredForm[] {
  const { keys } = provider.fields('keys');
  const names = new Set<string>();
  const forms = keys.items().map((key): StoredForm => {
    const { name, secret } = key.fields('name', 'secret');
    const text = name.text();
    if (names.has(text)) name.refuse(duplicateField(name.path, text));
    names.add(text);
    const prefix = utf8(`k8s:enc:${kind}:v1:${text}:`);
    return { kind, prefix, secret: bytesOf(secret, SECRET_LENGTHS[kind]) };
  });
  if (forms.length === 0) keys.refuse(requiredField(keys.path, ''));
  return forms;
}

function bytesOf(secret: ConfigField, lengths: readonly number[]): Uint8Array {
  // Go's base64 decoder skips line breaks, which a block scalar ends with.
  const text = secret.text().replace(/[\r\n]/g, '');
  const bytes = Buffer.from(text, 'base64');
  const isWhole = bytes.toString('base64').replace(/=+$/, '') === text.replace(/=+$/, '');
  if (isWhole && lengths.includes(bytes.length)) return bytes;
  const why = `must be base64 of ${lengths.join(', ')} bytes`;
  return secret.refuse(invalidField(secret.path, 'REDACTED', why));
}
