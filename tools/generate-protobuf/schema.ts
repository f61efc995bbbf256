/** Parses a `.proto` file with its imports, and lists what they define. */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Enum, Namespace, parse, Root, Service, Type, type ReflectionObject } from 'protobufjs';

/** A file that only declares options, which protobufjs reads without a declaration. */
const OPTIONS_FILE = 'base/protobuf/options.proto';

/** The definitions of one generated module. */
export interface Schema {
  readonly messages: readonly Type[];
  readonly enums: readonly Enum[];
  readonly services: readonly Service[];
}

/** Imports are looked up beside the importing file, then from the project root. */
export function loadSchema(entry: string): Schema {
  const root = new Root();
  const paths = new Set([entry]);
  for (const path of paths) {
    const { imports = [] } = parse(readFileSync(path, 'utf8'), root, { keepCase: true });
    for (const name of imports.filter((each) => each !== OPTIONS_FILE)) {
      const sibling = join(dirname(path), name);
      paths.add(existsSync(sibling) ? sibling : name);
    }
  }
  const all = descendants(root.resolveAll());
  const messages = all.filter((each) => each instanceof Type);
  const enums = all.filter((each) => each instanceof Enum);
  const services = all.filter((each) => each instanceof Service);

  const names = [...messages, ...enums, ...services].map(({ name }) => name);
  const duplicate = names.find((name, at) => names.indexOf(name) !== at);
  if (duplicate !== undefined) throw new Error(`${entry}: two definitions are named ${duplicate}`);
  return { messages, enums, services };
}

function descendants(parent: ReflectionObject): readonly ReflectionObject[] {
  if (!(parent instanceof Namespace)) return [];
  return parent.nestedArray.flatMap((child) => [child, ...descendants(child)]);
}

/** The values of an option of `options.proto`. */
export function optionValues(owner: ReflectionObject, name: string): readonly string[] {
  const options = (owner.parsedOptions ?? []) as readonly Record<string, string | boolean>[];
  return options.flatMap((each) => each[`(${name})`] ?? []).map(String);
}

/** Whether a boolean option is set. */
export function hasOption(owner: ReflectionObject, name: string): boolean {
  return optionValues(owner, name).includes('true');
}

/** Whether keelson defines this format, and so knows all its valid values. */
export function isOwnFormat({ fullName }: ReflectionObject): boolean {
  return fullName.startsWith('.keelson.');
}

/** `range_end`, `NOT_EQUAL` and `peerURLs` become `rangeEnd`, `notEqual` and `peerUrls`. */
export function camelCase(name: string): string {
  return name
    .replace(/(?<=[A-Z])[A-Z]+/g, (letters) => letters.toLowerCase())
    .replace(/_(.)/g, (_, letter: string) => letter.toUpperCase())
    .replace(/^./, (letter) => letter.toLowerCase());
}
