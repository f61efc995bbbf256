/**
 * Reads the descriptions of types and fields from the models of `@kubernetes/client-node` (K92).
 * The package is read as text, because loading a thousand modules takes seconds.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expectShape } from './schema-json';

/** The descriptions of one model class. */
export interface Model {
  readonly description: string | undefined;
  /** By JSON name, for the fields that have one. */
  readonly fieldDescriptions: ReadonlyMap<string, string>;
}

/** What the package says. */
export interface ClientNode {
  readonly version: string;
  model(name: string): Model | undefined;
}

/** Opens the package that is installed in `directory`. */
export function readClientNode(directory: string): ClientNode {
  const manifest = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')) as {
    version: string;
  };
  const generated = join(directory, 'dist', 'gen');
  const models = new Map<string, Model | undefined>();
  return {
    version: manifest.version,
    model(name) {
      if (!models.has(name)) models.set(name, readModel(join(generated, 'models'), name));
      return models.get(name);
    },
  };
}

function readModel(directory: string, name: string): Model | undefined {
  const path = join(directory, name);
  if (!existsSync(`${path}.js`)) return undefined;
  const table = /attributeTypeMap = (\[[\s\S]*?\n\]);/.exec(
    readFileSync(`${path}.js`, 'utf8'),
  )?.[1];
  expectShape(table !== undefined, `a table of attributes in model ${name}`);
  const attributes = JSON.parse(table) as { name: string; baseName: string }[];
  const declarations = readFileSync(`${path}.d.ts`, 'utf8');
  const fieldDescriptions = new Map<string, string>();
  for (const [, text = '', declared] of declarations.matchAll(/^ +\* (.*)\n +\*\/\n +'(.+?)'/gm)) {
    const attribute = attributes.find((each) => each.name === declared);
    if (attribute !== undefined) fieldDescriptions.set(attribute.baseName, unescape(text));
  }
  const text = /\/\*\*\n\* ([^\n]*)\n\*\/\nexport declare class/.exec(declarations)?.[1];
  return { description: text === undefined ? undefined : unescape(text), fieldDescriptions };
}

function unescape(text: string): string {
  return text
    .replace(/\\(["'])/g, '$1')
    .replace(/\\\\/g, '\\')
    .replace(/\*_\//g, '*/');
}
