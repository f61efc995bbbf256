/**
 * Reads Kubernetes-style configuration files (YAML with apiVersion and kind), field by field.
 * Errors name the field and its value. Unknown fields are rejected, because a misspelt one would
 * silently disable whatever it was meant to protect.
 */
import { utf8 } from '../../base/encoding/bytes';
import {
  duplicateField,
  fieldErrorsText,
  invalidField,
  requiredField,
  unsupportedField,
  type FieldError,
} from './field-error';
import { textAt } from './fields';
import { isJsonArray, isJsonObject } from './json';
import type { Json, JsonObject } from './object';
import { parseYaml } from './yaml';

/** An error in a configuration file. The caller adds the file's name. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError';
  /** The field that it is about; empty for the whole file. */
  readonly path: string;

  constructor(message: string, path = '') {
    super(message);
    this.path = path;
  }
}

/** A value in a configuration file, with its field path. */
export class ConfigField {
  readonly path: string;
  readonly value: Json | undefined;

  constructor(path: string, value: Json | undefined) {
    this.path = path;
    this.value = value ?? undefined;
  }

  /** The named fields of a map. Any other field is rejected. */
  fields<Name extends string>(...names: readonly Name[]): Readonly<Record<Name, ConfigField>> {
    for (const name of this.names()) {
      if (names.some((each) => each === name)) continue;
      const { path } = this.field(name);
      throw new ConfigError(`unknown field ${JSON.stringify(path)}`, path);
    }
    const entries = names.map((name) => [name, this.field(name)]);
    return Object.fromEntries(entries) as Record<Name, ConfigField>;
  }

  /** One field of a map, whatever others it has. */
  field(name: string): ConfigField {
    return new ConfigField(this.path === '' ? name : `${this.path}.${name}`, this.#map()[name]);
  }

  /** The keys of a map; none if the field is absent. */
  names(): readonly string[] {
    return Object.keys(this.#map());
  }

  #map(): JsonObject {
    const { value = {} } = this;
    if (!isJsonObject(value)) this.#refuseKind('must be a map');
    return value;
  }

  /** The items of a list; none if the field is absent. */
  items(): readonly ConfigField[] {
    const { value = [] } = this;
    if (!isJsonArray(value)) this.#refuseKind('must be a list');
    return value.map((item, i) => new ConfigField(`${this.path}[${String(i)}]`, item));
  }

  /** The items of a list, of which no two may have the same value in one of these fields. */
  distinctItems(...names: readonly string[]): readonly ConfigField[] {
    const items = this.items();
    for (const name of names) {
      const values = items.map(({ value }) => textAt(value, name));
      const at = values.findIndex((value, i) => value !== '' && values.indexOf(value) < i);
      if (at >= 0) this.refuse(duplicateField(`${this.path}[${at}].${name}`, values[at] ?? ''));
    }
    return items;
  }

  /** A string; empty if the field is absent. */
  optionalText(): string {
    return this.value === undefined || this.value === '' ? '' : this.text();
  }

  /** A required string. */
  text(): string {
    const { path, value } = this;
    if (value === undefined || value === '') this.refuse(requiredField(path, ''));
    if (typeof value !== 'string') this.#refuseKind('must be a string');
    return value;
  }

  /** A list of strings. An item may be empty, as the name of the core group is. */
  texts(): readonly string[] {
    return this.items().map((item) => (item.value === '' ? '' : item.text()));
  }

  /** A string that must be one of `choices`. */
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

  /** Omits the value, which after an indentation or dash mistake may contain a secret. */
  #refuseKind(detail: string): never {
    const kind = isJsonArray(this.value) ? 'list' : isJsonObject(this.value) ? 'map' : 'scalar';
    return this.refuse(invalidField(this.path, kind, detail));
  }

  /** Throws a {@link ConfigError} for a field error. */
  refuse(error: FieldError): never {
    throw new ConfigError(fieldErrorsText([error]), this.path);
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
  const { kind } = older.find((type) => type.kind === fields.kind.value) ?? current;
  const types = [current, ...older].filter((type) => type.kind === kind);
  fields.apiVersion.choice(types.map(({ apiVersion }) => apiVersion));
  fields.kind.choice([kind]);
  return fields;
}
