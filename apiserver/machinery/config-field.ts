/**
 * Configuration files in Kubernetes' forms (YAML with apiVersion and kind), read field by field.
 * Every complaint names the field and what it holds. A field that nobody reads is refused: one that
 * is misspelt would else be without effect, and with it whatever it was to protect.
 */
import { utf8 } from '../../base/encoding/bytes';
import {
  fieldErrorsText,
  invalidField,
  requiredField,
  unsupportedField,
  type FieldError,
} from './field-error';
import { isJsonArray, isJsonObject } from './json';
import type { Json } from './object';
import { parseYaml } from './yaml';

/** What is wrong with a configuration file, complete but for the file's name. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError';
}

/** A value in a configuration file, with its place. */
export class ConfigField {
  readonly path: string;
  readonly value: Json | undefined;

  constructor(path: string, value: Json | undefined) {
    this.path = path;
    this.value = value ?? undefined;
  }

  /** The fields of a map, by name; any other in it is refused. */
  fields<Name extends string>(...names: readonly Name[]): Readonly<Record<Name, ConfigField>> {
    const { value = {} } = this;
    if (!isJsonObject(value)) this.#refuseKind('must be a map');
    const at = (name: string): string => (this.path === '' ? name : `${this.path}.${name}`);
    for (const name of Object.keys(value)) {
      if (names.some((each) => each === name)) continue;
      throw new ConfigError(`unknown field ${JSON.stringify(at(name))}`);
    }
    const entries = names.map((name) => [name, new ConfigField(at(name), value[name])]);
    return Object.fromEntries(entries) as Record<Name, ConfigField>;
  }

  /** The items of a list; none if the field is absent. */
  items(): readonly ConfigField[] {
    const { value = [] } = this;
    if (!isJsonArray(value)) this.#refuseKind('must be a list');
    return value.map((item, i) => new ConfigField(`${this.path}[${String(i)}]`, item));
  }

  /** A text that must be there. */
  text(): string {
    const { path, value } = this;
    if (value === undefined || value === '') this.refuse(requiredField(path, ''));
    if (typeof value !== 'string') this.#refuseKind('must be a string');
    return value;
  }

  /** A list of texts, one of which may be empty: the core group is. */
  texts(): readonly string[] {
    return this.items().map((item) => (item.value === '' ? '' : item.text()));
  }

  /** One of a few texts. */
  choice<Choice extends string>(choices: readonly Choice[]): Choice {
    const text = this.text();
    const found = choices.find((choice) => choice === text);
    return found ?? this.refuse(unsupportedField(this.path, text, choices));
  }

  /** A boolean; undefined if the field is absent. */
  flag(): boolean | undefined {
    const { value } = this;
    if (value === undefined || typeof value === 'boolean') return value;
    return this.#refuseKind('must be true or false');
  }

  /** The value itself is not shown: with a dash too few or too many there may be a secret in it. */
  #refuseKind(detail: string): never {
    const kind = isJsonArray(this.value) ? 'list' : isJsonObject(this.value) ? 'map' : 'scalar';
    return this.refuse(invalidField(this.path, kind, detail));
  }

  /** Fails with what is wrong. */
  refuse(error: FieldError): never {
    throw new ConfigError(fieldErrorsText([error]));
  }
}

/** The `apiVersion` and `kind` of a configuration file. */
export interface ConfigType {
  readonly apiVersion: string;
  readonly kind: string;
}

/** Reads a file of the current type, or of an older one. Throws a {@link ConfigError}. */
export function parseConfig<Name extends string>(
  text: string,
  [current, ...older]: readonly [ConfigType, ...ConfigType[]],
  ...names: readonly Name[]
): Readonly<Record<Name, ConfigField>> {
  const parsed = parseYaml(utf8(text));
  if (parsed.kind === 'invalid') throw new ConfigError(parsed.message);
  const [duplicate] = parsed.duplicateFields;
  if (duplicate !== undefined)
    throw new ConfigError(`duplicate field ${JSON.stringify(duplicate)}`);
  const root = new ConfigField('', parsed.value);
  const fields = root.fields<Name | 'apiVersion' | 'kind'>('apiVersion', 'kind', ...names);
  const { apiVersion, kind } = older.find((type) => type.kind === fields.kind.value) ?? current;
  fields.apiVersion.choice([apiVersion]);
  fields.kind.choice([kind]);
  return fields;
}
