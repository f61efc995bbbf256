/**
 * Published CRDs and typical objects of them must all be accepted. `KEELSON_DEFINITIONS` names an
 * extra folder of YAML files with both.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { parseAllDocuments } from 'yaml';
import { fixturePackage } from '../../launch/fixtures/install';
import { CONTROLLER_NAMES } from '../../../apiserver/controllers';
import { startTestApi } from '../../../apiserver/test-support/test-api';
import { MODEL_PACKAGES, modelDefinitions, type Definition } from './model-definitions';

t.setTimeout(180_000);

const DEFINITIONS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';

interface Document {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly metadata?: { readonly name?: string };
}

/** All documents of all YAML files below a folder. */
function readDocuments(folder: string): readonly Document[] {
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  return files
    .filter((file) => /\.ya?ml$/.test(file))
    .flatMap((file) => parseAllDocuments(readFileSync(join(folder, file), 'utf8')))
    .map((document) => document.toJS() as Document | null)
    .filter((document) => document !== null);
}

/** Where objects of each `apiVersion/kind` are created. */
function pathsOf(definitions: readonly Definition[]): ReadonlyMap<string, string> {
  return new Map(
    definitions.flatMap(({ spec: { group, scope, names, versions } }) =>
      versions.map(({ name }) => {
        const namespace = scope === 'Namespaced' ? 'namespaces/default/' : '';
        const path = `/apis/${group}/${name}/${namespace}${names.plural}?fieldValidation=Strict`;
        return [`${group}/${name}/${names.kind}`, path] as const;
      }),
    ),
  );
}

/** The name of the CRD that serves a path. */
function nameOf(path: string): string {
  const [, , group = ''] = path.split('/');
  return `${/(\w+)\?/.exec(path)?.[1] ?? ''}.${group}`;
}

t.test('published CRDs are created, and their objects validate (K89)', async (t) => {
  const types = fixturePackage('crds', '@kubev2v/types');
  const more = process.env['KEELSON_DEFINITIONS'];
  const documents = [
    join(types, 'src/generated/forklift/crds'),
    join(__dirname, 'samples'),
    ...(more === undefined ? [] : [more]),
  ].flatMap(readDocuments);
  const isDefinition = ({ kind }: Document): boolean => kind === 'CustomResourceDefinition';
  const all = [
    ...MODEL_PACKAGES.flatMap(modelDefinitions),
    ...(documents.filter(isDefinition) as unknown as readonly Definition[]),
  ];
  // A project's own published CRD takes precedence over the one rebuilt from its model.
  const definitions = [...new Map(all.map((each) => [each.metadata.name, each])).values()];
  t.ok(definitions.length >= 60, `${String(definitions.length)} definitions`);

  const api = await startTestApi(t, { controllers: CONTROLLER_NAMES });
  for (const definition of definitions) {
    const { status, text } = await api.post(`${DEFINITIONS}?fieldValidation=Strict`, definition);
    t.equal(status, 201, `${definition.metadata.name} ${status === 201 ? '' : text}`);
  }
  await api.until(async () => {
    const { items } = (await api.get(DEFINITIONS)).json;
    return items.every((item) => JSON.stringify(item).includes('InitialNamesAccepted'));
  });

  const paths = pathsOf(definitions);
  const unused = new Set(definitions.map(({ metadata }) => metadata.name));
  for (const [index, { apiVersion = '', kind = '', metadata }] of documents.entries()) {
    const path = paths.get(`${apiVersion}/${kind}`);
    if (path === undefined) continue;
    unused.delete(nameOf(path));
    const name = `sample-${String(index)}`;
    const object = { ...documents[index], metadata: { ...metadata, name, namespace: undefined } };
    const { status, text } = await api.post(path, object);
    t.equal(status, 201, `${kind} ${metadata?.name ?? ''} ${status === 201 ? '' : text}`);
  }
  if (more === undefined) t.same([...unused], [], 'each kind has a sample');
});
