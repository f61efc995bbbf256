/** The kinds that a scenario can name, built in or from its CRDs, and the fields that they have. */
import type { FeatureGates } from '../../../apiserver/features';
import { objectsAt, textAt, textsAt, valueAt } from '../../../apiserver/machinery/fields';
import type { KubernetesObject } from '../../../apiserver/machinery/object';
import {
  builtinResources,
  loadBuiltinTypes,
  type BuiltinTypes,
  type StructuralSchema,
} from '../../../apiserver/workbench-surface';
import { readApiFile } from '../../../base/node';

/** One version of a kind. */
export interface KnownKind {
  readonly kind: string;
  readonly group: string;
  /** The kind's plural, singular and short names. */
  readonly names: readonly string[];
  readonly schema: StructuralSchema;
}

const HEAD: StructuralSchema['properties'] = {
  apiVersion: { type: 'string' },
  kind: { type: 'string' },
  metadata: { $ref: 'io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta' },
};

const readJson = (name: string): unknown => JSON.parse(readApiFile(name));

/** The known kinds. One that the operator or a `run` step installs is not among them. */
export class Kinds {
  readonly #types: BuiltinTypes;
  readonly #all: KnownKind[];

  constructor(gates: FeatureGates) {
    this.#types = loadBuiltinTypes({
      resources: readJson('resources.json'),
      schemas: () => readJson('schemas.json'),
      messages: () => readJson('proto.json'),
      gates,
    });
    this.#all = builtinResources(this.#types).map((each) => ({
      kind: each.kind,
      group: each.group,
      names: [each.resource, each.singular, ...each.shortNames],
      schema: { $ref: this.#types.schemaName(each) ?? '' },
    }));
  }

  /** Adds the kinds of the CRDs among these objects. */
  add(objects: readonly KubernetesObject[]): void {
    this.#all.push(...objects.flatMap(kindsDefinedBy));
  }

  /** By any name that kubectl takes, in any case, with or without the group. */
  find(text: string): readonly KnownKind[] {
    const [name = '', ...rest] = text.toLowerCase().split('.');
    return this.#all.filter(
      ({ kind, group, names }) =>
        [kind.toLowerCase(), ...names].includes(name) && ['', group].includes(rest.join('.')),
    );
  }

  /** Why none of `kinds` has a field such as `.status.conditions[Ready]`; undefined if one may. */
  whyNoField(kinds: readonly KnownKind[], path: string): string | undefined {
    const problems = kinds.map(({ kind, schema }) => this.#walk(schema, kind, path));
    return problems.includes(undefined) ? undefined : problems.at(-1);
  }

  #walk(given: StructuralSchema | undefined, seen: string, rest: string): string | undefined {
    const schema = given?.$ref === undefined ? given : this.#types.definition(given.$ref);
    if (rest === '' || schema === undefined) return undefined;
    const [item] = /^\[[^\]]+\]/.exec(rest) ?? [];
    if (schema.type === 'array') {
      if (item === undefined) return `${seen} is a list: name an item, as in ${seen}[*]${rest}`;
      return this.#walk(schema.items, seen + item, rest.slice(item.length));
    }
    if (item !== undefined && schema.type !== undefined) return `${seen} is not a list`;
    const isEmbedded = schema['x-kubernetes-embedded-resource'] === true;
    const properties = { ...schema.properties, ...(isEmbedded && HEAD) };
    const name = Object.keys(properties).find((each) =>
      ['.', '['].some((end) => `${rest}.`.startsWith(`.${each}${end}`)),
    );
    if (name !== undefined) {
      return this.#walk(properties[name], `${seen}.${name}`, rest.slice(name.length + 1));
    }
    return takesAnyField(schema) ? undefined : `${seen} has no field "${rest.split(/[.[]/)[1]}"`;
  }
}

/** Whether any field below this schema is accepted. Maps count, as their keys may hold dots. */
function takesAnyField(schema: StructuralSchema): boolean {
  if (schema['x-kubernetes-preserve-unknown-fields'] === true) return true;
  if (schema.additionalProperties !== undefined) return true;
  return schema.properties === undefined && (schema.type ?? 'object') === 'object';
}

/** Empty unless the object is a CRD. */
export function kindsDefinedBy(object: KubernetesObject): readonly KnownKind[] {
  if (object.kind !== 'CustomResourceDefinition') return [];
  const names = valueAt(object, 'spec', 'names');
  return objectsAt(object, 'spec', 'versions').map((version) => ({
    kind: textAt(names, 'kind'),
    group: textAt(object, 'spec', 'group'),
    names: [textAt(names, 'plural'), textAt(names, 'singular'), ...textsAt(names, 'shortNames')],
    schema: {
      ...(valueAt(version, 'schema', 'openAPIV3Schema') as StructuralSchema | undefined),
      'x-kubernetes-embedded-resource': true,
    },
  }));
}
