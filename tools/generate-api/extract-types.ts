/** Extracts the table of facts from Kubernetes' Go source: every stable kind and what it uses. */
import { existsSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { hasCustomEncoding } from '../../apiserver/schema/go-types';
import { isReadableAs } from './beta-versions';
import { readGoPackage } from './go-source';
import type { Markers, SourceField, SourcePackage, SourceType } from './go-source';
import { expectShape } from './schema-json';
import type { MergeAttributes, TableField, TablePackage, TableType, TypeTable } from './type-table';

const META = 'k8s.io/apimachinery/pkg/apis/meta';

/** Packages with kinds outside `k8s.io/api`. */
const OTHER_PACKAGES: readonly string[] = [
  `${META}/v1`,
  `${META}/v1beta1`,
  'k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1',
  'k8s.io/kube-aggregator/pkg/apis/apiregistration/v1',
];

const PRIMITIVES: readonly string[] = ['string', 'bool', 'byte', 'int32', 'int64', 'float64'];

/** `root` holds the folder `k8s.io`, as `staging/src` of the Kubernetes repository does. */
export function extractTypes(root: string): TypeTable {
  const folders = readdirSync(join(root, 'k8s.io/api'), { recursive: true, encoding: 'utf8' });
  const packages = folders.sort().map((folder) => `k8s.io/api/${folder}`);
  const stable = packages.filter((path) => /^k8s.io\/api\/\w+\/v\d+$/.test(path));
  const extractor = new TypeExtractor(root);
  // Beta types are only compared, so they are collected apart from the table.
  const scratch = new TypeExtractor(root);
  for (const path of [...stable, ...OTHER_PACKAGES]) {
    const betaPaths = packages.filter((each) => /^(.*)beta\d+$/.exec(each)?.[1] === path);
    for (const kind of extractor.kindsOf(path)) {
      const betas = betaPaths
        .filter((each) => scratch.kindsOf(each).includes(kind))
        .filter((each) =>
          isReadableAs(scratch, { beta: scratch.add(each, kind), stable: scratch.add(path, kind) }),
        );
      extractor.addKind(
        path,
        kind,
        betas.map((each) => basename(each)),
      );
    }
  }
  extractor.add(`${META}/v1`, 'WatchEvent');
  extractor.add(`${META}/v1`, 'Patch');
  return extractor;
}

/** Where a type expression is written. */
interface Scope {
  readonly path: string;
  readonly imports: SourceType['imports'];
}

/** Collects types together with all that they refer to. */
class TypeExtractor implements TypeTable {
  readonly packages = new Map<string, TablePackage>();
  readonly types = new Map<string, TableType>();
  readonly #sources = new Map<string, SourcePackage>();
  readonly #root: string;

  constructor(root: string) {
    this.#root = root;
  }

  /** The kinds of a package that have a protobuf form. */
  kindsOf(path: string): readonly string[] {
    return [...this.#source(path).types]
      .filter(([, type]) => type.markers.get('protobuf')?.[0] !== 'false')
      .filter(([, type]) => type.fields.some(isTypeMeta))
      .map(([name]) => name);
  }

  /** Adds a kind, with the beta versions that can be read as it. */
  addKind(path: string, kind: string, betas: readonly string[]): void {
    const name = this.add(path, kind);
    if (betas.length > 0) this.types.set(name, { ...this.#type(path, kind), betas });
  }

  /** Adds one type and returns its qualified name. */
  add(path: string, name: string): string {
    const packageName = path.split('/').slice(-2).join('.');
    const qualified = `${packageName}.${name}`;
    if (this.types.has(qualified)) return qualified;
    this.packages.set(packageName, { path, group: this.#source(path).group });
    // Set before the fields are read, because types are recursive.
    this.types.set(qualified, { underlying: 'custom', fields: [] });
    if (!hasCustomEncoding(qualified)) this.types.set(qualified, this.#type(path, name));
    return qualified;
  }

  #source(path: string): SourcePackage {
    return this.#sources.getOrInsertComputed(path, () =>
      readGoPackage(directoryOf(this.#root, path)),
    );
  }

  #type(path: string, name: string): TableType {
    const { types, constants } = this.#source(path);
    const type = types.get(name);
    expectShape(type !== undefined, `a type ${name} in ${path}`);
    const { underlying, markers, imports, unparsed } = type;
    expectShape(unparsed.length === 0, `a field of ${name}, found ${unparsed.join('; ')}`);
    const scope = { path, imports };
    const fields = type.fields
      .filter(({ tags }) => tagValue(tags, 'json') !== '-')
      .map((field) => this.#field(field, scope));
    const numbers = new Set(fields.map(({ number }) => number));
    expectShape(numbers.size === fields.length, `distinct protobuf numbers in ${name}`);
    const members = markers.has('enum') ? constants.filter((each) => each.type === name) : [];
    const values = members.map((each) => this.#constant(path, each.name));
    return {
      underlying: underlying === 'struct' ? underlying : this.#resolve(underlying, scope),
      fields,
      ...(markers.has('enum') && { enum: [...new Set(values)].sort() }),
      ...(markers.has('union') && { union: true }),
      ...(markers.has('protobuf.nullable') && { wrapped: true }),
      ...mergeAttributes(markers),
    };
  }

  #field(field: SourceField, scope: Scope): TableField {
    const { markers, tags } = field;
    const [name = '', ...options] = tagValue(tags, 'json')?.split(',') ?? [];
    const place = `${field.type} \`${tags}\` in ${scope.path}`;
    expectShape(name !== '' || field.isEmbedded, `a JSON name for ${place}`);
    const number = isTypeMeta(field) ? 0 : Number(tagValue(tags, 'protobuf')?.split(',')[1]);
    expectShape(Number.isInteger(number), `a protobuf number for ${place}`);
    const isOptional = name === '' || markers.has('optional') || options.includes('omitempty');
    const patchStrategy = tagValue(tags, 'patchStrategy');
    const patchMergeKey = tagValue(tags, 'patchMergeKey');
    const defaultText = markers.get('default')?.[0];
    return {
      number,
      name,
      type: this.#resolve(field.type, scope),
      ...(options.includes('omitempty') && { omitempty: true }),
      ...(options.includes('omitzero') && { omitzero: true }),
      ...((markers.has('required') || !isOptional) && { required: true }),
      ...(markers.has('unionDiscriminator') && { discriminator: true }),
      ...(defaultText !== undefined && { default: this.#defaultValue(defaultText, scope) }),
      ...mergeAttributes(markers),
      ...(patchStrategy !== undefined && { patchStrategy }),
      ...(patchMergeKey !== undefined && { patchMergeKey }),
    };
  }

  /** A default is JSON, or `ref(Constant)`. */
  #defaultValue(text: string, { path }: Scope): unknown {
    const reference = /^ref\((\w+)\)$/.exec(text)?.[1];
    return reference === undefined ? JSON.parse(text) : this.#constant(path, reference);
  }

  /** The value of a string constant, which may be defined by one of another package. */
  #constant(path: string, name: string): string {
    const constant = this.#source(path).constants.find((each) => each.name === name);
    expectShape(constant !== undefined, `a constant ${name} in ${path}`);
    const { expression, imports } = constant;
    if (expression.startsWith('"')) return JSON.parse(expression) as string;
    const [alias = '', other = alias] = expression.split('.');
    return this.#constant(imports.get(alias) ?? path, other);
  }

  /** Qualifies the name at the end of a type expression. All map keys are strings. */
  #resolve(expression: string, scope: Scope): string {
    return expression.replace(/map\[[\w.]+\]/g, 'map[string]').replace(/[\w.]+$/, (written) => {
      if (PRIMITIVES.includes(written)) return written;
      const [alias = '', name] = written.split('.');
      if (name === undefined) return this.add(scope.path, written);
      const path = scope.imports.get(alias);
      expectShape(path !== undefined, `an import ${alias} in ${scope.path}`);
      return this.add(path, name);
    });
  }
}

/** From 1.38 the types of CRDs have a module of their own, but keep their names in OpenAPI. */
function directoryOf(root: string, path: string): string {
  const moved = join(root, path.replace('/apiextensions-apiserver/', '/apiextensions-api/'));
  return existsSync(moved) ? moved : join(root, path);
}

/** Protobuf has kind and apiVersion in the envelope, so this field has no number. */
function isTypeMeta({ isEmbedded, type }: SourceField): boolean {
  return isEmbedded && /\bTypeMeta$/.test(type);
}

function tagValue(tags: string, name: string): string | undefined {
  return new RegExp(`\\b${name}:"(.*?)"`).exec(tags)?.[1];
}

function mergeAttributes(markers: Markers): MergeAttributes {
  const listType = markers.get('listType')?.[0];
  const listMapKeys = markers.get('listMapKey');
  const mapType = (markers.get('mapType') ?? markers.get('structType'))?.[0];
  return {
    ...(listType !== undefined && { listType }),
    ...(listMapKeys !== undefined && { listMapKeys }),
    ...(mapType !== undefined && { mapType }),
  };
}
