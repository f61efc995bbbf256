/** Typed access to a kubeconfig. A value of the wrong type is an error, as it is in client-go. */
import { isJsonArray, isJsonObject } from '../../apiserver/machinery/json';
import type { Json, JsonObject } from '../../apiserver/machinery/object';
import { firstDocumentOf, parseYaml } from '../../apiserver/machinery/yaml';
import { utf8 } from '../../base/encoding/bytes';

/** What `kubectl config view` prints in place of a secret. */
const REDACTIONS = ['DATA+OMITTED', 'REDACTED'];

/** Reads the first document by Kubernetes' YAML rules. Of a repeated key the last value counts. */
export function parseSection(text: string): Section {
  const parsed = parseYaml(utf8(firstDocumentOf(text).text), Infinity);
  if (parsed.kind === 'invalid') throw new Error(parsed.message.replace(/^yaml: /, ''));
  return new Section(parsed.value, '');
}

/**
 * One map of the file. Null counts as unset. Errors name the field, and never quote its value,
 * which may be a secret.
 */
export class Section {
  readonly #fields: JsonObject;
  readonly #path: string;

  constructor(value: Json | undefined, path: string) {
    const fields = value ?? {};
    if (!isJsonObject(fields)) throw new Error(`${path || 'the content'} must be a map`);
    this.#fields = fields;
    this.#path = path;
  }

  get names(): readonly string[] {
    return Object.keys(this.#fields);
  }

  value(name: string): Json | undefined {
    return this.#fields[name] ?? undefined;
  }

  error(name: string, problem: string): Error {
    return new Error(`${this.#pathOf(name)} ${problem}`);
  }

  text(name: string): string {
    return this.#checkText(name, this.value(name));
  }

  texts(name: string): readonly string[] {
    return this.#list(name).map((item, index) => this.#checkText(`${name}[${index}]`, item));
  }

  flag(name: string): boolean {
    const value = this.value(name) ?? false;
    if (typeof value !== 'boolean') throw this.error(name, 'must be true or false, without quotes');
    return value;
  }

  /** A string that `kubectl config view` hides. */
  secret(name: string): string {
    const text = this.text(name);
    if (!REDACTIONS.includes(text)) return text;
    throw this.error(name, 'is redacted; export the file with `kubectl config view --raw`');
  }

  /** The text that a base64 field encodes. */
  decoded(name: string): string {
    const text = this.secret(name).replace(/\s/g, '');
    if (!/^[\w+/-]*={0,2}$/.test(text) || text.startsWith('-----')) {
      throw this.error(name, 'must be base64');
    }
    return Buffer.from(text, 'base64').toString();
  }

  section(name: string): Section {
    return new Section(this.value(name), this.#pathOf(name));
  }

  sections(name: string): readonly Section[] {
    const path = this.#pathOf(name);
    return this.#list(name).map((item, index) => new Section(item, `${path}[${index}]`));
  }

  #list(name: string): readonly Json[] {
    const value = this.value(name) ?? [];
    if (!isJsonArray(value)) throw this.error(name, 'must be a list');
    return value;
  }

  #checkText(name: string, value: Json | undefined): string {
    const text = value ?? '';
    if (typeof text !== 'string') throw this.error(name, 'must be a string; put it in quotes');
    return text;
  }

  #pathOf(name: string): string {
    return this.#path === '' ? name : `${this.#path}.${name}`;
  }
}
