/**
 * The folder through which another process loads images into a running server. It holds one file,
 * to which each load appends a line. So loading takes the owner's access to the machine, and no
 * request to the API can do it.
 */
import { appendFileSync, readFileSync, statSync, unwatchFile, watchFile } from 'node:fs';
import { join, resolve } from 'node:path';
import { CommandError } from '../../../base/failure';
import type { CallerOptions } from '../environment';
import { createPrivateFolder, statOf } from '../paths';
import { cacheArchive, type LoadedImage } from './image-cache';

const LIST = 'images.jsonl';
const POLL_MS = 100;

/** Loads `[NAME=]FILE` into the servers that follow `imageDir`. Throws a `CommandError`. */
export async function loadArchive(
  source: string,
  options: CallerOptions & { readonly imageDir: string },
): Promise<readonly LoadedImage[]> {
  const list = resolve(options.imageDir, LIST);
  if (statOf(list) === undefined) {
    throw new CommandError(`No server was started with --image-dir ${options.imageDir}.`);
  }
  const images = await cacheArchive(source, options);
  appendFileSync(list, images.map((image) => `\n${JSON.stringify(image)}\n`).join(''));
  return images;
}

/** Reads, in the server, the images that other processes load into the folder. */
export class ImageDir {
  readonly #list: string;
  #readBytes: number;

  /** Creates the folder. Throws a `CommandError` if another user could write to it. */
  constructor(folder: string) {
    this.#list = join(folder, LIST);
    try {
      createPrivateFolder(folder);
      appendFileSync(this.#list, '', { mode: 0o600 });
      // What an earlier server got would hide a forgotten load.
      this.#readBytes = statSync(this.#list).size;
    } catch (cause) {
      throw new CommandError(`Cannot load images from ${folder}: ${(cause as Error).message}.`);
    }
  }

  /** The images that were loaded since the last call. */
  readNew(): readonly LoadedImage[] {
    if ((statOf(this.#list)?.size ?? 0) <= this.#readBytes) return [];
    const bytes = readFileSync(this.#list);
    const end = bytes.lastIndexOf('\n') + 1;
    const lines = bytes.toString('utf8', this.#readBytes, end).split('\n');
    this.#readBytes = end;
    return lines.flatMap((line) => {
      try {
        return JSON.parse(line) as LoadedImage;
      } catch {
        // An empty line, or what a full disk has left of a load that failed.
        return [];
      }
    });
  }

  /** Calls `onChange` after each load, until `signal` aborts. */
  follow(onChange: () => void, signal: AbortSignal): void {
    // Not inotify, of which a user has only 128 instances.
    watchFile(this.#list, { persistent: false, interval: POLL_MS }, onChange);
    signal.addEventListener('abort', () => unwatchFile(this.#list, onChange));
  }
}
