/**
 * Reads the type declarations of a Go package. Kubernetes' API packages are formatted by gofmt and
 * declare one field per line, so matching lines is enough. A field that does not match is kept as
 * `unparsed`, and fails the generator if an API type depends on it.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';

/** The `// +name=value` comments above a declaration. A name may occur more than once. */
export type Markers = ReadonlyMap<string, readonly string[]>;

/** A field of a struct. */
export interface SourceField {
  /** As written: `*metav1.Time`, `[]Container`. */
  readonly type: string;
  readonly isEmbedded: boolean;
  readonly tags: string;
  readonly markers: Markers;
}

/** A named type. */
export interface SourceType {
  /** `struct`, or the underlying type as written. */
  readonly underlying: string;
  readonly fields: readonly SourceField[];
  readonly unparsed: readonly string[];
  readonly markers: Markers;
  /** Import paths of the declaring file, by local name. */
  readonly imports: ReadonlyMap<string, string>;
}

/** A typed string constant. */
export interface SourceConstant {
  readonly name: string;
  readonly type: string;
  /** A string literal with its quotes, or the name of another constant. */
  readonly expression: string;
  readonly imports: SourceType['imports'];
}

/** The declarations of one package. */
export interface SourcePackage {
  readonly types: ReadonlyMap<string, SourceType>;
  readonly constants: readonly SourceConstant[];
  /** The API group that the package registers, if any. */
  readonly group: string | undefined;
}

/** Reads the hand-written Go files of a directory. */
export function readGoPackage(directory: string): SourcePackage {
  const files = readdirSync(directory)
    .filter((name) => name.endsWith('.go') && !/generated|_test\.go$/.test(name))
    .sort()
    .map((name) => readFileSync(join(directory, name), 'utf8'));
  return {
    types: new Map(files.flatMap(parseTypes)),
    constants: files.flatMap(parseConstants),
    group: /\bGroupName\s+= "(.*)"/.exec(files.join('\n'))?.[1],
  };
}

/** Comment lines, the name, then a struct's body or the rest of the line. */
const TYPE = /^((?:\/\/.*\n)*)type (\w+) (?:struct ?\{(?:\}|([\s\S]*?)^\})|(?:= )?(\S+))/gm;
const FIELD = /^(?:(\w+)\s+)?([\w.*[\]]+)\s*(?:`(.*?)`)?\s*(?:\/\/.*)?$/;
/** `Name Type = value` or `Name = Type(value)`. */
const CONSTANT = /^(?:const |\t)(\w+)\s+(?:(\w+)\s+= |= (\w+)\()(".*?"|[\w.]+)/gm;
const IMPORT = /^(?:import |\t)(?:(\w+) )?"(k8s\.io\/.*)"$/gm;

function parseImports(text: string): SourceType['imports'] {
  return new Map(
    [...text.matchAll(IMPORT)].map(([, alias, path = '']) => [alias ?? basename(path), path]),
  );
}

function parseTypes(text: string): readonly (readonly [string, SourceType])[] {
  const imports = parseImports(text);
  return [...text.matchAll(TYPE)].map((match) => {
    const [, comments = '', name = '', body = '', underlying = 'struct'] = match;
    const markers = parseMarkers(comments.split('\n'));
    return [name, { underlying, markers, imports, ...parseFields(body) }];
  });
}

function parseFields(body: string): Pick<SourceType, 'fields' | 'unparsed'> {
  const fields: SourceField[] = [];
  const unparsed: string[] = [];
  let comments: string[] = [];
  const withoutBlockComments = body.replace(/^\s*\/\*[\s\S]*?\*\//gm, '');
  for (const line of withoutBlockComments.split('\n').map((each) => each.trim())) {
    if (line.startsWith('//')) {
      comments.push(line);
      continue;
    }
    const [, name, type, tags = ''] = FIELD.exec(line) ?? [];
    if (type !== undefined) {
      fields.push({ type, tags, isEmbedded: name === undefined, markers: parseMarkers(comments) });
    } else if (line !== '') {
      unparsed.push(line);
    }
    comments = [];
  }
  return { fields, unparsed };
}

function parseMarkers(comments: readonly string[]): Markers {
  const markers = new Map<string, readonly string[]>();
  for (const line of comments) {
    const [, name, value = ''] = /^\/\/\s*\+([\w.:-]+)(?:=(.*))?$/.exec(line) ?? [];
    if (name !== undefined) markers.set(name, [...(markers.get(name) ?? []), value]);
  }
  return markers;
}

function parseConstants(text: string): readonly SourceConstant[] {
  const imports = parseImports(text);
  return [...text.matchAll(CONSTANT)].map(([, name = '', declared, converted, value = '']) => ({
    name,
    type: declared ?? converted ?? '',
    expression: value,
    imports,
  }));
}
