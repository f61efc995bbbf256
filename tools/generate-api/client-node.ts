/**
 * Reads `@kubernetes/client-node`: its generated models have the descriptions of types and
 * fields, its generated operations say which resources exist (K92). The package is read as
 * text: its models carry no more at run time than what the text says, and loading a thousand
 * modules takes seconds.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expectShape } from './schema-json';

/** The descriptions of one model class. */
export interface Model {
  readonly description: string | undefined;
  /** By JSON name, for the fields that have one. */
  readonly fieldDescriptions: ReadonlyMap<string, string>;
}

/** One operation: an HTTP method on a path. */
export interface Operation {
  readonly path: string;
  readonly method: string;
  /** Model of the request body; empty if there is none or it is untyped. */
  readonly bodyModel: string;
  /** Model of the 200 answer. */
  readonly resultModel: string;
}

/** What the package says. */
export interface ClientNode {
  readonly version: string;
  /** `1.36` */
  readonly kubernetesVersion: string;
  readonly operations: readonly Operation[];
  model(name: string): Model | undefined;
}

/** Opens the package that is installed in `directory`. */
export function readClientNode(directory: string): ClientNode {
  const manifest = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')) as {
    version: string;
  };
  const generated = join(directory, 'dist', 'gen');
  const pod = readFileSync(join(generated, 'models', 'V1Pod.js'), 'utf8');
  const kubernetesVersion = /OpenAPI spec version: release-(\d+\.\d+)/.exec(pod)?.[1] ?? '';
  expectShape(kubernetesVersion !== '', 'a release number in the models of client-node');
  const models = new Map<string, Model | undefined>();
  return {
    version: manifest.version,
    kubernetesVersion,
    operations: readOperations(join(generated, 'apis')),
    model(name) {
      if (!models.has(name)) models.set(name, readModel(join(generated, 'models'), name));
      return models.get(name);
    },
  };
}

function readOperations(directory: string): readonly Operation[] {
  const operations: Operation[] = [];
  for (const file of readdirSync(directory).sort()) {
    if (file.endsWith('.js')) {
      operations.push(...operationsOf(readFileSync(join(directory, file), 'utf8')));
    }
  }
  expectShape(operations.length > 900, `over 900 operations, found ${String(operations.length)}`);
  return operations;
}

function operationsOf(text: string): readonly Operation[] {
  const [requests = '', responses = ''] = text.split(/export class \w+ResponseProcessor/);
  const results = new Map<string, string>();
  for (const block of responses.split(/^ {4}async /m).slice(1)) {
    const name = /^(\w+)WithHttpInfo\(/.exec(block)?.[1];
    const model = /isCodeInRange\("20[01]"[\s\S]*?, "([^"]*)", "/.exec(block)?.[1];
    if (name !== undefined && model !== undefined) results.set(name, model);
  }
  const operations: Operation[] = [];
  for (const block of requests.split(/^ {4}async /m).slice(1)) {
    const name = /^(\w+)\(/.exec(block)?.[1] ?? '';
    const path = /const localVarPath = '([^']+)'/.exec(block)?.[1];
    const method = /HttpMethod\.([A-Z]+)\)/.exec(block)?.[1];
    const bodyModel = /ObjectSerializer\.serialize\(body, "([^"]*)"/.exec(block)?.[1] ?? '';
    if (path === undefined || method === undefined) continue;
    operations.push({ path, method, bodyModel, resultModel: results.get(name) ?? '' });
  }
  return operations;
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
