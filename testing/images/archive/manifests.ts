/** Finds the images in an OCI layout, or in the unpacked output of `docker save`. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { isRecord } from '../../../base/arguments/check-fields';
import { resolveInRoot, statOf } from '../paths';
import { platformOf, rankOf } from './platform';

/** What an image says of its containers. */
export interface ImageConfig {
  readonly entryPoint: readonly string[];
  readonly cmd: readonly string[];
  /** `NAME=VALUE`. */
  readonly env: readonly string[];
  /** By name or number. This and the next two may be empty. */
  readonly user: string;
  readonly workingDir: string;
  readonly stopSignal: string;
  readonly volumes: readonly string[];
}

/** An image whose layers have not been read. */
export interface ListedImage {
  /** The digest of its configuration, which covers those of its layers. */
  readonly id: string;
  readonly names: readonly string[];
  /** The digests of the manifests and indexes that lead to the image. */
  readonly digests: readonly string[];
  /** The operating system and architecture, such as `linux/amd64`. */
  readonly platform: string;
  readonly config: ImageConfig;
  /** Each digest is that of the uncompressed layer. */
  readonly layers: readonly { readonly path: string; readonly digest: string }[];
}

type Fields = Readonly<Record<string, unknown>>;

const JSON_BYTES_MAX = 4 * 2 ** 20;
const INDEX_DEPTH_MAX = 3;

/** An archive in both formats, as Docker writes it, lists each image twice. */
export function listImages(folder: string): readonly ListedImage[] {
  const [index, manifest] = ['index.json', 'manifest.json'].map((path) =>
    hasFile(folder, path) ? readJson(folder, path).value : undefined,
  );
  if ((index ?? manifest) === undefined) {
    throw new Error('it has no index.json or manifest.json. Write it with "docker save"');
  }
  const saved = recordsOf(manifest).map(({ Config, Layers, RepoTags }) => ({
    ...imageOf(folder, textOf(Config), textsOf(Layers)),
    names: textsOf(RepoTags),
  }));
  const indexed = recordsOf(fieldsOf(index)['manifests']).flatMap((descriptor) =>
    described(folder, descriptor, []).map((image) => ({ ...image, names: namesOf(descriptor) })),
  );
  return [...saved, ...indexed];
}

/** The absolute path of a file of the archive. Throws if there is none. */
export function fileOf(folder: string, path: string): string {
  if (!hasFile(folder, path)) throw new Error(`it lacks the file ${JSON.stringify(path)}`);
  return folder + resolveInRoot(folder, path);
}

function described(folder: string, descriptor: Fields, above: readonly string[]): ListedImage[] {
  if (above.length > INDEX_DEPTH_MAX) throw new Error('its indexes are nested too deeply');
  const { value, digest } = readJson(folder, blobOf(descriptor));
  const { manifests, config, layers } = fieldsOf(value);
  const digests = [...above, digest];
  if (manifests === undefined) {
    const path = blobOf(fieldsOf(config));
    if (above.length > 0 && !hasFile(folder, path)) return [];
    // An index decides the platform, even where a builder has left another in the config.
    const { os, architecture } = fieldsOf(above.length > 0 && descriptor['platform']);
    const platform = os === undefined ? undefined : platformOf(textOf(os), textOf(architecture));
    return [{ ...imageOf(folder, path, recordsOf(layers).map(blobOf), platform), digests }];
  }
  // An index names all platforms, even if the archive holds only one. Each variant, such as
  // amd64's `v3`, asks more of the processor than the one before it.
  const variantOf = ({ platform }: Fields): string => textOf(fieldsOf(platform)['variant']);
  const all = [...new Map(recordsOf(manifests).map((each) => [blobOf(each), each]))]
    .sort(([, a], [, b]) => variantOf(a).localeCompare(variantOf(b)))
    .flatMap(([path, each]) => (hasFile(folder, path) ? described(folder, each, digests) : []));
  return all.sort((a, b) => rankOf(b.platform) - rankOf(a.platform)).slice(0, 1);
}

/** The image name in a descriptor's annotations, if any. A bare tag, which OCI allows, is none. */
function namesOf({ annotations }: Fields): readonly string[] {
  const names = ['io.containerd.image.name', 'org.opencontainers.image.ref.name'].map((key) =>
    textOf(fieldsOf(annotations)[key]),
  );
  return names.filter((name) => /[:/]/.test(name)).slice(0, 1);
}

function imageOf(
  folder: string,
  path: string,
  layers: readonly string[],
  indexed?: string,
): ListedImage {
  const { value, digest: id } = readJson(folder, path);
  const { os, architecture, config, rootfs } = inLowerCase(value);
  const { entrypoint, cmd, env, user, workingdir, stopsignal, volumes } = inLowerCase(config);
  // A signature or an attestation has a config too, but no file system.
  const platform =
    (os ?? rootfs) === undefined
      ? 'no platform'
      : (indexed ?? platformOf(textOf(os), textOf(architecture)));
  const entryPoint = textsOf(entrypoint);
  const digests = textsOf(fieldsOf(rootfs)['diff_ids']);
  if (rankOf(platform) > 0 && digests.length !== layers.length) {
    throw new Error(`it has ${layers.length} layers, but ${path} names ${digests.length}`);
  }
  return {
    id,
    names: [],
    digests: [],
    platform,
    layers: digests.map((digest, index) => ({ path: layers[index] ?? '', digest })),
    config: {
      // `ENTRYPOINT [""]` removes that of the base image.
      entryPoint: entryPoint.length === 1 && entryPoint[0] === '' ? [] : entryPoint,
      cmd: textsOf(cmd),
      env: textsOf(env),
      // k8s: a kubelet passes on only the user, so the group is the one in /etc/passwd, or 0.
      user: textOf(user).replace(/^([^:]+):.*/s, '$1'),
      workingDir: textOf(workingdir),
      stopSignal: textOf(stopsignal),
      volumes: Object.keys(fieldsOf(volumes)),
    },
  };
}

/** A file that is named after a digest must have it. */
function readJson(folder: string, path: string): { value: unknown; digest: string } {
  const file = fileOf(folder, path);
  if ((statOf(file)?.size ?? 0) > JSON_BYTES_MAX) throw new Error(`${path} is larger than 4 MiB`);
  const bytes = readFileSync(file);
  const [, algorithm = 'sha256'] = /^blobs\/(sha384|sha512)\//.exec(path) ?? [];
  const hex = createHash(algorithm).update(bytes).digest('hex');
  const [, named = hex] = /([\da-f]{64,})(\.json)?$/.exec(path) ?? [];
  if (named !== hex) throw new Error(`${path} does not match its digest`);
  try {
    return { value: JSON.parse(bytes.toString()), digest: `${algorithm}:${hex}` };
  } catch {
    throw new Error(`${path} is not JSON`);
  }
}

function blobOf({ digest }: Fields): string {
  const text = textOf(digest);
  if (!/^sha(256|384|512):[\da-f]{64,128}$/.test(text))
    throw new Error(`"${text}" is not a digest`);
  return `blobs/${text.replace(':', '/')}`;
}

function hasFile(folder: string, path: string): boolean {
  return statOf(folder + resolveInRoot(folder, path))?.isFile() === true;
}

function fieldsOf(value: unknown): Fields {
  return isRecord(value) ? value : {};
}

/** Go reads the name of a field in any case. */
function inLowerCase(value: unknown): Fields {
  const entries = Object.entries(fieldsOf(value));
  return Object.fromEntries(entries.map(([name, each]) => [name.toLowerCase(), each]));
}

function recordsOf(value: unknown): readonly Fields[] {
  return Array.isArray(value) ? value.map(fieldsOf) : [];
}

function textOf(value: unknown): string {
  if (typeof value !== 'string') return '';
  // It would separate two options of bubblewrap.
  if (value.includes('\0')) throw new Error(`${JSON.stringify(value)} has a NUL byte`);
  return value;
}

function textsOf(value: unknown): readonly string[] {
  return [value ?? []].flat().map(textOf);
}
