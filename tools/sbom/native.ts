/**
 * Adds the C++ libraries that classic-level compiles in. npm does not know them, but they parse
 * the data files, so a scanner must be able to match their advisories.
 */
import type { Bom } from './select';

const HOST = 'classic-level';

interface Library {
  readonly name: string;
  /** The header with the version, below the host's folder. */
  readonly header: string;
  /** Captures each number of the version, in order. */
  readonly numbers: RegExp;
  /** What precedes the version in the repository's tag. */
  readonly tagPrefix: string;
}

const LIBRARIES: readonly Library[] = [
  {
    name: 'leveldb',
    header: 'deps/leveldb/leveldb-1.20/include/leveldb/db.h',
    numbers: /\bk(?:Major|Minor)Version = (\d+);/g,
    tagPrefix: 'v',
  },
  {
    name: 'snappy',
    header: 'deps/snappy/linux/snappy-stubs-public.h',
    numbers: /^#define SNAPPY_(?:MAJOR|MINOR|PATCHLEVEL) (\d+)/gm,
    tagPrefix: '',
  },
];

/** Lists the libraries as dependencies of classic-level. `read` takes a path in the checkout. */
export function withNativeLibraries(bom: Bom, read: (path: string) => string): Bom {
  const host = bom.components.find(({ name }) => name === HOST)?.['bom-ref'];
  if (host === undefined) throw new Error(`The SBOM does not have ${HOST}.`);
  const components = LIBRARIES.map(({ name, header, numbers, tagPrefix }) => {
    const path = `node_modules/${HOST}/${header}`;
    const version = [...read(path).matchAll(numbers)].map((match) => match[1]).join('.');
    if (version === '') throw new Error(`${path} names no version.`);
    return {
      'bom-ref': `${host}/${name}@${version}`,
      type: 'library',
      name,
      version,
      scope: 'required',
      purl: `pkg:github/google/${name}@${tagPrefix}${version}`,
      cpe: `cpe:2.3:a:google:${name}:${version}:*:*:*:*:*:*:*`,
      licenses: [{ license: { id: 'BSD-3-Clause' } }],
      properties: [],
    };
  });
  const refs = components.map((component) => component['bom-ref']);
  return {
    ...bom,
    components: [...bom.components, ...components],
    dependencies: [
      ...bom.dependencies.map(({ ref, dependsOn }) => ({
        ref,
        dependsOn: ref === host ? [...dependsOn, ...refs] : dependsOn,
      })),
      ...refs.map((ref) => ({ ref, dependsOn: [] })),
    ],
  };
}
