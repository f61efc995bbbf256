/** Generates the TypeScript types of API objects, which controllers use, from the type table. */
import { splitName, type TableField, type TableType, type TypeTable } from './type-table';

/** Where two packages use one name, the later one's gets a prefix: `DiscoveryEndpointPort`. */
const PACKAGES: readonly string[] = [
  'core.v1',
  'meta.v1',
  'apps.v1',
  'batch.v1',
  'coordination.v1',
  'discovery.v1',
  'networking.v1',
  'node.v1',
  'policy.v1',
  'rbac.v1',
  'scheduling.v1',
  'storage.v1',
  'storagemigration.v1',
  'autoscaling.v2',
];

/** Go types that have a JSON form of their own. */
const SCALARS: Readonly<Record<string, string>> = {
  string: 'string',
  '[]byte': 'string',
  bool: 'boolean',
  int32: 'number',
  int64: 'number',
  'api.resource.Quantity': 'string',
  'meta.v1.FieldsV1': 'Json',
  'meta.v1.MicroTime': 'string',
  'meta.v1.Time': 'string',
  'pkg.runtime.RawExtension': 'Json',
  'pkg.types.UID': 'string',
  'util.intstr.IntOrString': 'number | string',
};

/** The fields of metadata that every stored object has. */
const ALWAYS_STORED: readonly string[] = ['name', 'uid', 'resourceVersion', 'creationTimestamp'];

/** The text of a declaration file. Aliases, unlike interfaces, are assignable to `JsonObject`. */
export function objectTypes(table: TypeTable): string {
  const writer = new TypeWriter(table);
  return [
    '// Generated from tools/generate-api/kubernetes-types.txt by `npm run build`.',
    "import type { Json } from '../../../machinery/object';",
    writer.storedMeta(),
    ...writer.declarations(),
    '',
  ].join('\n');
}

class TypeWriter {
  readonly #types: TypeTable['types'];
  /** TypeScript names by qualified Go name. */
  readonly #names = new Map<string, string>();

  constructor({ types }: TypeTable) {
    this.#types = types;
    const taken = new Set<string>();
    for (const wanted of PACKAGES) {
      const prefix = wanted.replace(
        /^(.)(\w*).*/,
        (_, a: string, b: string) => a.toUpperCase() + b,
      );
      for (const qualified of types.keys()) {
        const [packageName, name] = splitName(qualified);
        if (packageName !== wanted || qualified in SCALARS) continue;
        this.#names.set(qualified, taken.has(name) ? prefix + name : name);
        taken.add(name);
      }
    }
  }

  declarations(): readonly string[] {
    return [...this.#names].map(
      ([qualified, name]) => `export type ${name} = ${this.#definition(this.#type(qualified))};`,
    );
  }

  storedMeta(): string {
    const members = this.#type('meta.v1.ObjectMeta').fields.map(
      ({ name, type }) =>
        `  readonly ${name}${ALWAYS_STORED.includes(name) ? '' : '?'}: ${this.#reference(type)};`,
    );
    return `export type StoredMeta = {\n${members.join('\n')}\n};`;
  }

  #definition(type: TableType): string {
    if (type.enum !== undefined) return type.enum.map((each) => JSON.stringify(each)).join(' | ');
    if (type.underlying !== 'struct') return this.#reference(type.underlying);
    const has = (wanted: string): boolean => type.fields.some((each) => each.type === wanted);
    const isObject = has('meta.v1.TypeMeta') && has('meta.v1.ObjectMeta');
    const members = this.#fieldsOf(type).map((field) => this.#member(field, isObject));
    return `{\n${members.map((member) => `  readonly ${member};\n`).join('')}}`;
  }

  #member({ name, type, required, omitempty }: TableField, isInObject: boolean): string {
    if (isInObject && name === 'metadata') return 'metadata: StoredMeta';
    const reference = this.#reference(type);
    const isSerialized = /^(apiVersion|kind|spec|status)$/.test(name) && !type.startsWith('*');
    // Go always writes these, whether or not a release marks them as required.
    const isWritten =
      omitempty !== true && /^(type|status|revision)$/.test(name) && !type.startsWith('*');
    if (required === true || isWritten || (isInObject && isSerialized))
      return `${name}: ${reference}`;
    // Go writes a zero time as null.
    const orNull = /^meta\.v1\.(Micro)?Time$/.test(type) ? ' | null' : '';
    return `${name}?: ${reference}${orNull} | undefined`;
  }

  #fieldsOf({ fields }: TableType): readonly TableField[] {
    return fields.flatMap((each) =>
      each.name === '' ? this.#fieldsOf(this.#type(each.type)) : [each],
    );
  }

  #reference(type: string): string {
    const scalar = SCALARS[type];
    if (scalar !== undefined) return scalar;
    if (type.startsWith('*')) return this.#reference(type.slice(1));
    if (type.startsWith('[]')) return `readonly (${this.#reference(type.slice(2))})[]`;
    const value = /^map\[string\](.*)/.exec(type)?.[1];
    if (value !== undefined) return `{ readonly [name: string]: ${this.#reference(value)} }`;
    return this.#names.get(type) ?? this.#definition(this.#type(type));
  }

  #type(qualified: string): TableType {
    const type = this.#types.get(qualified);
    if (type === undefined) throw new Error(`The type table has no type ${qualified}`);
    return type;
  }
}
