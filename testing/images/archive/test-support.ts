/** Writes image archives by hand. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { Header, type HeaderData } from 'tar';
import { PLATFORM } from './platform';

/** By path: a file's content, or an entry's header. A folder's path ends with a slash. */
export type Entries = Record<
  string,
  string | Buffer | (HeaderData & { content?: string | Buffer })
>;

export const link = (linkpath: string) => ({ type: 'SymbolicLink', linkpath }) as const;

export function tarOf(entries: Entries): Buffer {
  const blocks = Object.entries(entries).flatMap(([path, given]) => {
    const isContent = typeof given === 'string' || Buffer.isBuffer(given);
    const { content = '', ...more } = isContent ? { content: given } : given;
    const block = Buffer.alloc(512);
    const body = Buffer.from(content);
    const type = path.endsWith('/') ? 'Directory' : 'File';
    new Header({ path, type, mode: 0o755, size: body.length, ...more }).encode(block);
    return [block, body, Buffer.alloc(-body.length & 511)];
  });
  return Buffer.concat([...blocks, Buffer.alloc(1024)]);
}

export function hexOf(content: string | Buffer): string {
  return createHash('sha256').update(content).digest('hex');
}

export interface TestImage {
  readonly name?: string;
  readonly layers?: readonly Entries[];
  readonly config?: object;
  readonly architecture?: string;
  /** As an index gives it. */
  readonly platform?: object;
}

function partsOf({ layers = [], config, architecture = PLATFORM.slice(6) }: TestImage) {
  const tars = layers.map(tarOf);
  const rootfs = { diff_ids: tars.map((each) => `sha256:${hexOf(each)}`) };
  return { tars, config: JSON.stringify({ os: 'linux', architecture, config, rootfs }) };
}

/** As `docker save` before version 25. */
export function savedEntries(image: TestImage): Entries {
  const { tars, config } = partsOf(image);
  const layers = Object.fromEntries(tars.map((each, index) => [`${index}/layer.tar`, each]));
  const Config = `${hexOf(config)}.json`;
  const manifest = [{ Config, RepoTags: image.name && [image.name], Layers: Object.keys(layers) }];
  return { ...layers, [Config]: config, 'manifest.json': JSON.stringify(manifest) };
}

/** One image for several platforms, of which one more is named but left out. */
export function ociEntries(name: string, platforms: readonly TestImage[]): Entries {
  const entries: Entries = {};
  const blob = (content: string | Buffer) => {
    entries[`blobs/sha256/${hexOf(content)}`] = content;
    return { digest: `sha256:${hexOf(content)}` };
  };
  const manifests = platforms.map(partsOf).map(({ tars, config }, index) => {
    const layers = tars.map((each) => blob(gzipSync(each)));
    const platform = platforms[index]?.platform;
    return { ...blob(JSON.stringify({ config: blob(config), layers })), platform };
  });
  const index = blob(
    JSON.stringify({ manifests: [{ digest: `sha256:${hexOf('')}` }, ...manifests] }),
  );
  const annotations = { 'org.opencontainers.image.ref.name': name };
  return { ...entries, 'index.json': JSON.stringify({ manifests: [{ ...index, annotations }] }) };
}

/** A layer with some of this machine's programs in /bin, and their libraries. */
export function programsLayer(names: readonly string[]): Entries {
  const output = (script: string, name: string) =>
    execFileSync('sh', ['-c', script, name], { encoding: 'utf8' }).match(/\/\S+/g) ?? [];
  const entries: Entries = {};
  for (const name of names) {
    const [program = '', ...libraries] = output('p=$(command -v $0); echo $p; ldd $p', name);
    entries[`bin/${name}`] = readFileSync(program);
    for (const path of libraries) entries[path] = readFileSync(path);
  }
  return entries;
}
