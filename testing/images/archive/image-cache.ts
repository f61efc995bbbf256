/**
 * Unpacks the images of an archive into the user's cache, where all servers share them. An image's
 * folder is named after its id, and appears by one rename once all its digests are verified.
 */
import * as fs from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { CommandError } from '../../../base/failure';
import { IMAGE_REFERENCE } from '../../../workloads';
import { discardFolder } from '../../command/remove-folder';
import { startWatchdog } from '../../command/watchdog';
import type { CallerOptions } from '../environment';
import { createPrivateFolder, statOf } from '../paths';
import type { FileTree, Ownership } from './file-tree';
import { fileOf, listImages, type ListedImage } from './manifests';
import { fullName } from './names';

/** An image in the cache, under one of its names. */
export interface LoadedImage extends Pick<ListedImage, 'id' | 'digests' | 'config'> {
  readonly name: string;
  /** Its file system. */
  readonly root: string;
}

const OWNERS = '../owners.json';
/** Each build of an operator is a new image. Beyond the latest, only those in use stay. */
const KEPT_IMAGES = 20;
const UNUSED_MS_MAX = 24 * 3600_000;
const GO_ARCHITECTURES: Record<string, string> = { x64: 'amd64', ia32: '386', ppc64: 'ppc64le' };
/** This machine's, as an image names it. */
export const PLATFORM = `linux/${GO_ARCHITECTURES[process.arch] ?? process.arch}`;

/** `source` is `[NAME=]FILE`; an OCI layout may also be a folder. Throws a `CommandError`. */
export async function cacheArchive(
  source: string,
  { cwd = '.', env = process.env }: CallerOptions,
): Promise<readonly LoadedImage[]> {
  const isPath = statOf(resolve(cwd, source)) !== undefined;
  const [, name, path = source] = (isPath ? null : /^(\w[^=]*)=(.+)$/s.exec(source)) ?? [];
  const file = resolve(cwd, path);
  const cache = resolve(env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'keelson/images-1');
  const watchdog = startWatchdog();
  let scratch: string | undefined;
  try {
    if (statOf(file) === undefined) throw new Error('it does not exist');
    scratch = scratchIn(cache);
    watchdog.assign({ temporaryDirectory: scratch });
    const folder = statOf(file)?.isDirectory() ? fs.realpathSync(file) : join(scratch, 'archive');
    if (!fs.existsSync(folder)) await newTree(folder).add(file);
    const loaded = new Map<string, LoadedImage>();
    for (const image of chosen(listImages(folder), name)) {
      const { id, digests, config } = image;
      const root = await unpackImage(image, { folder, scratch, cache });
      for (const name of image.names.map(fullName)) {
        loaded.set(name, { name, id, digests, config, root });
      }
    }
    evictUnused(cache, scratch);
    return [...loaded.values()];
  } catch (cause) {
    const why = (cause as Error).message;
    throw new CommandError(`Cannot load the image archive ${file}: ${why}.`, { cause });
  } finally {
    if (scratch !== undefined) await discardFolder(scratch);
    watchdog.dismiss();
  }
}

/** Keeps an image in the cache. False if it is not there. */
export function markUsed(root: string): boolean {
  try {
    fs.utimesSync(`${root}/..`, new Date(), new Date());
    return true;
  } catch {
    return false;
  }
}

/** The owners and modes that the layers gave, parents first. */
export function readOwners({ root }: Pick<LoadedImage, 'root'>): readonly Ownership[] {
  return JSON.parse(fs.readFileSync(join(root, OWNERS), 'utf8')) as Ownership[];
}

function scratchIn(cache: string): string {
  try {
    // An image may have folders to which anyone can write.
    createPrivateFolder(cache);
    return fs.mkdtempSync(join(cache, 'loading-'));
  } catch (cause) {
    const why = (cause as Error).message;
    throw new Error(`cannot use ${cache} (${why}). Set XDG_CACHE_HOME to another folder`, {
      cause,
    });
  }
}

function chosen(all: readonly ListedImage[], name: string | undefined): readonly ListedImage[] {
  if (all.length === 0) throw new Error('it has no image');
  const native = all.filter(({ platform }) => platform === PLATFORM);
  const nativeNames = native.flatMap(({ names }) => names);
  const foreign = all.find(
    ({ names }) => native.length === 0 || names.some((each) => !nativeNames.includes(each)),
  );
  if (foreign !== undefined) {
    const [subject = 'its image'] = foreign.names;
    throw new Error(`${subject} was built for ${foreign.platform}, not for ${PLATFORM}`);
  }
  if (name === undefined) {
    if (nativeNames.length === 0) throw new Error('its image has no name. Load it as NAME=FILE');
    return native.filter(({ names }) => names.length > 0);
  }
  if (!IMAGE_REFERENCE.test(name)) throw new Error(`"${name}" is not the name of an image`);
  if (new Set(native.map(({ id }) => id)).size > 1) {
    throw new Error(`it has several images, which cannot all be ${name}`);
  }
  return native.map((image) => ({ ...image, names: [name] }));
}

async function unpackImage(
  { id, layers }: ListedImage,
  { folder, scratch, cache }: Record<'folder' | 'scratch' | 'cache', string>,
): Promise<string> {
  const hex = id.replace('sha256:', '');
  const root = join(cache, hex, 'root');
  if (markUsed(root) && isWhole(root)) return root;
  const tree = newTree(join(scratch, hex, 'root'));
  for (const { path, digest } of layers) {
    const found = await tree.add(fileOf(folder, path));
    if (found !== digest) throw new Error(`the layer ${path} does not match its digest`);
  }
  fs.writeFileSync(join(scratch, hex, 'root', OWNERS), JSON.stringify(tree.finish()));
  try {
    if (fs.existsSync(join(cache, hex)) && !isWhole(root)) {
      fs.renameSync(join(cache, hex), join(scratch, `damaged-${hex}`));
    }
    fs.renameSync(join(scratch, hex), join(cache, hex));
  } catch (error) {
    // Another process may have been faster.
    if (!markUsed(root)) throw error;
  }
  return root;
}

/** The cache is not synced, so a power cut may empty its files. A cleaner may remove some. */
function isWhole(root: string): boolean {
  try {
    return readOwners({ root }).every(
      ({ path, size }) => fs.statSync(root + path).size >= (size ?? 0),
    );
  } catch {
    return false;
  }
}

/** By a rename, so that no one finds half of an image. */
function evictUnused(cache: string, scratch: string): void {
  const usedMs = (name: string): number => statOf(join(cache, name))?.mtimeMs ?? 0;
  const names = fs.readdirSync(cache).filter((name) => join(cache, name) !== scratch);
  for (const name of names.sort((a, b) => usedMs(b) - usedMs(a)).slice(KEPT_IMAGES)) {
    if (Date.now() - usedMs(name) < UNUSED_MS_MAX) continue;
    try {
      fs.renameSync(join(cache, name), join(scratch, `old-${name}`));
    } catch {
      // Another process has removed it.
    }
  }
}

function newTree(root: string): FileTree {
  return new (require('./file-tree') as typeof import('./file-tree')).FileTree(root);
}
