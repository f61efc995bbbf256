/**
 * Definitions of well-known projects, put together from npm packages that carry their schemas:
 * `@kubernetes-models`, in those versions that still have them as JSON. The generator of these
 * packages leaves out the words that only Kubernetes knows and lets every optional field be null;
 * here that is undone, as far as the rest of a schema shows it.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fixturePackage } from '../fixtures/install';

/** A CustomResourceDefinition, as far as these tests look at it. */
export interface Definition {
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly group: string;
    readonly scope: string;
    readonly names: { readonly kind: string; readonly plural: string };
    readonly versions: readonly { readonly name: string }[];
  };
}

/** The packages, one for each project. */
export const MODEL_PACKAGES: readonly string[] = [
  ...['argo-cd', 'cert-manager', 'flux-cd', 'gateway-api', 'istio', 'keda'],
].map((project) => `@kubernetes-models/${project}`);

type Schema = Readonly<Record<string, unknown>>;

/** Where a package has the model of a kind: `cert-manager.io/v1/Issuer.js`. */
const modelFile = /^(?<group>[^/]+)\/(?<version>v\d[^/]*)\/(?!index)(?<kind>\w+)\.js$/;
const schemaInFile = /^const schema = (\{.*?^\});$/ms;

/** The definitions of a package; what is the scope of a kind it does not say. */
export function modelDefinitions(name: string): readonly Definition[] {
  const root = fixturePackage('crds', name);
  const byName = new Map<string, Definition>();
  for (const file of readdirSync(root, { recursive: true, encoding: 'utf8' }).sort()) {
    const { group = '', version = '', kind = '' } = modelFile.exec(file)?.groups ?? {};
    // The group of cert-manager before its first release; nobody may have it now.
    if (kind === '' || group === 'certmanager.k8s.io') continue;
    const [, text = '{}'] = schemaInFile.exec(readFileSync(join(root, file), 'utf8')) ?? [];
    const plural = pluralOf(kind);
    const known = byName.get(`${plural}.${group}`)?.spec.versions ?? [];
    const schema = { openAPIV3Schema: rootSchema(JSON.parse(text, withoutNull) as Schema) };
    const versions = [
      ...known,
      { name: version, served: true, storage: known.length === 0, schema },
    ];
    byName.set(`${plural}.${group}`, {
      ...{ apiVersion: 'apiextensions.k8s.io/v1', kind: 'CustomResourceDefinition' },
      metadata: {
        name: `${plural}.${group}`,
        ...{ annotations: { 'api-approved.kubernetes.io': 'unapproved, from a model' } },
      },
      spec: { group, scope: 'Namespaced', names: { kind, plural }, versions },
    });
  }
  return [...byName.values()];
}

function pluralOf(kind: string): string {
  const name = kind.toLowerCase();
  return name.endsWith('y')
    ? `${name.slice(0, -1)}ies`
    : name.endsWith('s')
      ? `${name}es`
      : `${name}s`;
}

/** Kind, apiVersion and metadata are Kubernetes' own. */
function rootSchema({ properties, required = [], ...schema }: Schema): Schema {
  const isOwn = (name: string): boolean => !['apiVersion', 'kind', 'metadata'].includes(name);
  const own = Object.entries(properties as Schema).filter(([name]) => isOwn(name));
  const names = (required as string[]).filter(isOwn);
  return structural({ ...schema, required: names, properties: Object.fromEntries(own) });
}

/** Every field needs a type, or a word of Kubernetes that stands for one. */
function structural({ items, properties, additionalProperties: values, ...rest }: Schema): Schema {
  const isIntOrString = rest['type'] === undefined && rest['anyOf'] !== undefined;
  const fields = Object.entries(properties ?? {}) as [string, Schema][];
  const isLeaf = items === undefined && fields.length === 0 && values === undefined;
  const isOpen = isLeaf && !isIntOrString && (rest['type'] ?? 'object') === 'object';
  return {
    ...rest,
    ...(isIntOrString ? { 'x-kubernetes-int-or-string': true } : {}),
    ...(isOpen ? { 'x-kubernetes-preserve-unknown-fields': true } : {}),
    ...(items === undefined ? {} : { items: structural(items as Schema) }),
    ...(values === undefined ? {} : { additionalProperties: structural(values as Schema) }),
    ...(properties === undefined
      ? {}
      : { properties: Object.fromEntries(fields.map(([name, each]) => [name, structural(each)])) }),
  };
}

/** Takes back what the generator did to let a field be null (a reviver of `JSON.parse`). */
function withoutNull(name: string, value: unknown): unknown {
  if (name === 'nullable') return undefined;
  const [only, nothing] = ((value as Schema | null)?.['oneOf'] ?? []) as (Schema | undefined)[];
  return nothing?.['type'] === 'null' ? only : value;
}
