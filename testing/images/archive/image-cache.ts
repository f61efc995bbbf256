/**
 * Unpacks the images of an archive into the user's cache, where all servers share them. An image's
 * folder is named after its id, and appears by one rename once all its digests are verified.
 */
import { hash } from 'node:crypto';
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
import { fullName } from '../../../base/encoding/image-names';
import { PLATFORM, rankOf } from './platform';

/** An image in the cache, under one of its names. */
export interface LoadedImage extends Pick<ListedImage, 'id' | 'digests' | 'config'> {
  readonly name: string;
  /** The folder with the image's file system. */
  readonly root: string;
  /** `REPOSITORY@DIGEST`, if it was pulled. */
  readonly pulledAs?: string;
}

/** An image in the cache, whatever its name. */
type Unpacked = Pick<LoadedImage, 'id' | 'config' | 'root'>;

const OWNERS = '../owners.json';
/** Each build of an operator is a new image. Beyond the latest, only those in use stay. */
const KEPT_IMAGES = 20;
const UNUSED_MS_MAX = 24 * 3600_000;

/** The lists of owners that were read. An image's first container needs its list several times. */
const ownersByImage = new WeakMap<object, readonly Ownership[]>();

/** `source` is `[NAME=]FILE`; an OCI layout may also be a folder. Throws a `CommandError`. */
export async function cacheArchive(
  source: string,
  options: CallerOptions,
): Promise<readonly LoadedImage[]> {
  const { cwd = '.' } = options;
  const isPath = statOf(resolve(cwd, source)) !== undefined;
  const [, name, path = source] = (isPath ? null : /^(\w[^=]*)=(.+)$/s.exec(source)) ?? [];
  const file = resolve(cwd, path);
  try {
    if (statOf(file) === undefined) throw new Error('it does not exist');
    return await cacheImages(() => Promise.resolve(file), { ...options, name });
  } catch (cause) {
    const why = (cause as Error).message;
    throw new CommandError(`Cannot load the image archive ${file}: ${why}.`, { cause });
  }
}

/**
 * `obtain` resolves with an archive or an OCI layout. It may write that into `scratch`, a folder
 * that goes even if this process is killed. `name` replaces the name of its only image.
 */
export async function cacheImages(
  obtain: (scratch: string) => Promise<string>,
  { name, signal, ...caller }: CallerOptions & { name: string | undefined; signal?: AbortSignal },
): Promise<readonly LoadedImage[]> {
  const cache = cacheOf(caller);
  const scratch = scratchIn(cache);
  const watchdog = startWatchdog();
  try {
    watchdog.assign({ temporaryDirectory: scratch });
    const file = await obtain(scratch);
    const folder = statOf(file)?.isDirectory() ? fs.realpathSync(file) : join(scratch, 'archive');
    if (!fs.existsSync(folder)) await newTree(folder).addArchive(file, signal);
    const loaded = new Map<string, LoadedImage>();
    for (const image of chosen(listImages(folder), name)) {
      const { id, digests, config } = image;
      const root = await unpackImage(image, { folder, scratch, cache }, signal);
      for (const name of image.names.map(fullName)) {
        loaded.set(name, { name, id, digests, config, root });
      }
    }
    evictUnused(cache, scratch);
    return [...loaded.values()];
  } finally {
    await discardFolder(scratch);
    watchdog.dismiss();
  }
}

/** Lets {@link findPulled} find the image, for as long as it is in the cache. */
export function notePulled({ id, config, root }: Unpacked, digest: string): void {
  fs.writeFileSync(join(root, '..', digest), JSON.stringify({ id, config }));
}

/** The image that a registry has served under this digest, unless it must be pulled again. */
export function findPulled(digest: string, caller: CallerOptions): Unpacked | undefined {
  const cache = cacheOf(caller);
  try {
    createPrivateFolder(cache);
    const folder = fs.readdirSync(cache).find((each) => statOf(join(cache, each, digest)));
    if (folder === undefined) return undefined;
    const root = join(cache, folder, 'root');
    const noted = JSON.parse(fs.readFileSync(join(cache, folder, digest), 'utf8')) as Unpacked;
    return isUsable(root) ? { ...noted, root } : undefined;
  } catch {
    // A pull replaces a damaged note, and reports a cache that cannot be used.
    return undefined;
  }
}

/** The file that a server locks while a container tool pulls this name for it. */
export function pullLockOf(name: string, caller: CallerOptions): string {
  const folder = join(cacheOf(caller), '../pulls');
  createPrivateFolder(folder);
  return join(folder, hash('sha256', name));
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
export function readOwners(image: Pick<LoadedImage, 'root'>): readonly Ownership[] {
  return ownersByImage.getOrInsertComputed(
    image,
    () => JSON.parse(fs.readFileSync(join(image.root, OWNERS), 'utf8')) as Ownership[],
  );
}

function cacheOf({ env = process.env }: CallerOptions): string {
  return resolve(env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'keelson/images-2');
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
  const runnable = all.filter(({ platform }) => rankOf(platform) > 0);
  const native = runnable.filter((image) => !runnable.some((other) => replaces(other, image)));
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

/** Whether it is the same image, for a platform that suits this machine better. */
function replaces(image: ListedImage, other: ListedImage): boolean {
  const isSame = other.names.every((name) => image.names.includes(name));
  return isSame && rankOf(image.platform) > rankOf(other.platform);
}

async function unpackImage(
  { id, layers }: ListedImage,
  { folder, scratch, cache }: Record<'folder' | 'scratch' | 'cache', string>,
  signal: AbortSignal | undefined,
): Promise<string> {
  const hex = id.replace(/.*:/, '');
  const root = join(cache, hex, 'root');
  if (isUsable(root)) return root;
  const tree = newTree(join(scratch, hex, 'root'));
  for (const { path, digest } of layers) {
    const found = await tree.add(fileOf(folder, path), signal).catch((cause: unknown) => {
      throw new Error(`cannot unpack the layer ${path}: ${(cause as Error).message}`, { cause });
    });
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

function isUsable(root: string): boolean {
  return markUsed(root) && isWhole(root);
}

/** A power cut may empty the unsynced files of a cached image, and a cleaner may remove some. */
function isWhole(root: string): boolean {
  try {
    return readOwners({ root }).every(
      ({ path, size }) => fs.statSync(root + path).size >= (size ?? 0),
    );
  } catch {
    return false;
  }
}

/** Evicts long-unused images by renaming them into `scratch`, so no reader finds half of one. */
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
