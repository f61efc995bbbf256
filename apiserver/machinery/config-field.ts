/**
 * Reads Kubernetes-style configuration files (YAML with apiVersion and kind), field by field.
 * Errors name the field and its value. An unknown or repeated field is rejected, or is worth a
 * warning where kube-apiserver accepts it: a misspelt one must not disable a protection in silence.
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
import { firstDocumentOf, parseYaml } from './yaml';

const OVERRIDDEN_MERGE =
  'Kubernetes allows no key to override one from a merge (<<). ' +
  'Remove the key from the merged map, or write the fields out instead of merging them';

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

/** Is told of a mistake that does not make a file invalid. The caller adds the file's name. */
export type Warn = (problem: string) => void;

/** How a file is read. */
export interface Reading {
  readonly warn?: Warn | undefined;
  /** Only warns of unknown and repeated fields, and of a second document. The last value counts. */
  readonly isLenient?: boolean;
  /** In a lenient reading, gets the path of each repeated field, in place of a warning. */
  readonly onRepeat?: (path: string) => void;
  readonly bytesMax?: number;
}

/** A value in a configuration file, with its field path. */
export class ConfigField {
  readonly path: string;
  readonly value: Json | undefined;
  readonly #reading: Reading;

  constructor(path: string, value: Json | undefined, reading: Reading = {}) {
    this.path = path;
    this.value = value ?? undefined;
    this.#reading = reading;
  }

  /** The named fields of a map. Any other field is rejected, unless the reading is lenient. */
  fields<Name extends string>(...names: readonly Name[]): Readonly<Record<Name, ConfigField>> {
    const [path] = this.#otherPaths(names);
    if (path !== undefined && this.#reading.isLenient !== true) {
      throw new ConfigError(unknownField(path), path);
    }
    this.warnOfOthers(...names);
    const entries = names.map((name) => [name, this.field(name)]);
    return Object.fromEntries(entries) as Record<Name, ConfigField>;
  }

  /** Rejects any value but a map without fields. */
  checkEmpty(remedy: string): void {
    if (!isJsonObject(this.value)) this.#refuseKind(`must be an empty map: ${remedy}`);
    const [path] = this.#otherPaths([]);
    if (path !== undefined) throw new ConfigError(`${unknownField(path)}: ${remedy}`, path);
  }

  /** Warns of each field but these, if the value is a map. */
  warnOfOthers(...names: readonly string[]): void {
    if (!isJsonObject(this.value)) return;
    for (const path of this.#otherPaths(names)) this.#reading.warn?.(unknownField(path));
  }

  #otherPaths(names: readonly string[]): readonly string[] {
    const others = this.names().filter((name) => !names.includes(name));
    return others.map((name) => this.field(name).path);
  }

  /** One field of a map, whatever others it has. */
  field(name: string): ConfigField {
    const path = this.path === '' ? name : `${this.path}.${name}`;
    return new ConfigField(path, this.#map()[name], this.#reading);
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
    return value.map(
      (item, i) => new ConfigField(`${this.path}[${String(i)}]`, item, this.#reading),
    );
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

/** The message for a field that a map should not have. */
export function unknownField(path: string): string {
  // A missing space or colon makes the value, which may be a key, part of the field's name.
  return `unknown field ${JSON.stringify(path.replace(/([:=\s]).+/s, '$1…'))}`;
}

/** The message for a field that a map has twice. */
export function duplicateName(path: string): string {
  return `duplicate field ${JSON.stringify(path)}: remove one of the two, or add a missing "- "`;
}

/** A file's document, for `parseYaml`. In a strict reading, a second one is an error. */
export function onlyDocumentOf(text: string, { isLenient, warn }: Reading = {}): string {
  const { text: first, secondLine } = firstDocumentOf(text);
  if (secondLine === undefined) return first;
  const problem =
    `line ${secondLine}: a second YAML document has no effect: ` +
    'merge it into the first, or remove it';
  if (isLenient !== true) throw new ConfigError(problem);
  warn?.(problem);
  return first;
}

/** Parses a file's only document that is not empty. Throws a {@link ConfigError}. */
export function readConfig(text: string, reading: Reading = {}): ConfigField {
  const parsed = parseYaml(utf8(onlyDocumentOf(text, reading)), reading.bytesMax);
  if (parsed.kind === 'invalid') throw new ConfigError(parsed.message);
  // Beside the repeated keys, the errors include those that a merge sets as well.
  const { duplicateFields: repeated, duplicateErrors = [] } = parsed;
  if (reading.isLenient === true) {
    const { warn, onRepeat = (path: string) => warn?.(duplicateName(path)) } = reading;
    for (const path of repeated) onRepeat(path);
    if (duplicateErrors.length > repeated.length) for (const each of duplicateErrors) warn?.(each);
  } else if (repeated[0] !== undefined) {
    throw new ConfigError(duplicateName(repeated[0]));
  } else if (duplicateErrors[0] !== undefined) {
    throw new ConfigError(`${duplicateErrors[0]}: ${OVERRIDDEN_MERGE}`);
  }
  return new ConfigField('', parsed.value, reading);
}

/** The `apiVersion` and `kind` of a configuration file. */
export interface ConfigType {
  readonly apiVersion: string;
  readonly kind: string;
}

/** A kind of file, and how it is read. */
interface ConfigFormat extends Reading {
  /** The current type, then the older ones. */
  readonly types: readonly [ConfigType, ...ConfigType[]];
}

/** Reads a file of the current type, or of an older one. Throws a {@link ConfigError}. */
export function parseConfig<Name extends string>(
  text: string,
  { types, ...reading }: ConfigFormat,
  ...names: readonly Name[]
): Readonly<Record<Name, ConfigField>> {
  return typedFields(readConfig(text, reading), types, ...names);
}

/** As {@link parseConfig}, for a document that is parsed already, or embedded in another. */
export function typedFields<Name extends string>(
  root: ConfigField,
  [current, ...older]: ConfigFormat['types'],
  ...names: readonly Name[]
): Readonly<Record<Name, ConfigField>> {
  const fields = root.fields<Name | 'apiVersion' | 'kind'>('apiVersion', 'kind', ...names);
  // Kubernetes finds the type whatever the case of these two names, unlike all other fields.
  const typeField = (name: 'apiVersion' | 'kind'): ConfigField =>
    root.field(root.names().findLast((each) => each.toLowerCase() === name.toLowerCase()) ?? name);
  const { kind } = older.find((type) => type.kind === typeField('kind').value) ?? current;
  const types = [current, ...older].filter((type) => type.kind === kind);
  typeField('apiVersion').choice(types.map(({ apiVersion }) => apiVersion));
  typeField('kind').choice([kind]);
  return fields;
}
