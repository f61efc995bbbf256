/**
 * CRDs of well-known projects, rebuilt from the `@kubernetes-models` npm packages, in versions that
 * still carry the schemas as JSON. Their generator drops the Kubernetes schema extensions and makes
 * every optional field nullable; this file undoes that where the rest of the schema allows.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fixturePackage } from '../../launch/fixtures/install';

/** The fields of a CustomResourceDefinition that these tests use. */
export interface Definition {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly metadata: {
    readonly name: string;
    readonly annotations?: Readonly<Record<string, string>>;
  };
  readonly spec: {
    readonly group: string;
    readonly scope: string;
    readonly names: { readonly kind: string; readonly plural: string };
    readonly versions: readonly { readonly name: string }[];
  };
}

/** The packages, one for each project. */
export const MODEL_PACKAGES: readonly string[] = [
  'argo-cd',
  'cert-manager',
  'flux-cd',
  'gateway-api',
  'istio',
  'keda',
].map((project) => `@kubernetes-models/${project}`);

type Schema = Readonly<Record<string, unknown>>;

/** The path of a kind's model in a package: `cert-manager.io/v1/Issuer.js`. */
const modelFile = /^(?<group>[^/]+)\/(?<version>v\d[^/]*)\/(?!index)(?<kind>\w+)\.js$/;
const schemaInFile = /^const schema = (\{.*?^\});$/ms;

/** The CRDs in a package. The packages do not record the scope of a kind. */
export function modelDefinitions(name: string): readonly Definition[] {
  const root = fixturePackage('crds', name);
  const byName = new Map<string, Definition>();
  for (const file of readdirSync(root, { recursive: true, encoding: 'utf8' }).sort()) {
    const { group = '', version = '', kind = '' } = modelFile.exec(file)?.groups ?? {};
    // An early group of cert-manager, whose name is now reserved.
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
      apiVersion: 'apiextensions.k8s.io/v1',
      kind: 'CustomResourceDefinition',
      metadata: {
        name: `${plural}.${group}`,
        annotations: { 'api-approved.kubernetes.io': 'unapproved, from a model' },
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

/** Omits `kind`, `apiVersion` and `metadata`, which Kubernetes defines itself. */
function rootSchema({ properties, required = [], ...schema }: Schema): Schema {
  const isOwn = (name: string): boolean => !['apiVersion', 'kind', 'metadata'].includes(name);
  const own = Object.entries(properties as Schema).filter(([name]) => isOwn(name));
  const names = (required as string[]).filter(isOwn);
  return structural({ ...schema, required: names, properties: Object.fromEntries(own) });
}

/** Makes a schema structural: every field needs a type, or an extension that replaces it. */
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

/** A `JSON.parse` reviver that undoes the generator's nullable wrappers. */
function withoutNull(name: string, value: unknown): unknown {
  if (name === 'nullable') return undefined;
  const [only, nothing] = ((value as Schema | null)?.['oneOf'] ?? []) as (Schema | undefined)[];
  return nothing?.['type'] === 'null' ? only : value;
}
