/** Pulls images into the cache. It always asks the registry, but downloads only what is new. */
import { join } from 'node:path';
import { onAbort } from '../../../base/async/abortable';
import { Condition } from '../../../base/async/condition';
import { whileLocked } from '../../../base/node/disk/file-lock';
import { delay, type Clock } from '../../../base/ports/clock';
import { IMAGE_REFERENCE } from '../../../workloads';
import { startCommand } from '../../command/start-command';
import {
  cacheImages,
  findPulled,
  notePulled,
  pullLockOf,
  type LoadedImage,
} from '../archive/image-cache';
import { fullName, repositoryOf } from '../../../base/encoding/image-names';
import type { CallerOptions } from '../environment';
import { CONTAINER_TOOLS, keepOwnImage, type PullTool, type RunTool } from './tools';

const CONCURRENT_PULLS_MAX = 4;
/** The tools wait forever for a registry that has accepted the connection. */
const TIMEOUTS_MINUTES = { query: 1, download: 30 };
/** How much is kept of each of a tool's output streams. A manifest has at most 4 MiB. */
const OUTPUT_BYTES_MAX = 4 * 2 ** 20;
const COMPLAINT_LENGTH_MAX = 1000;
const LOCK_POLL_MS = 100;

/** Pulls images. A server and its forks share one instance. */
export class Puller {
  readonly #tool: PullTool;
  readonly #caller: CallerOptions;
  readonly #clock: Clock;
  /** The names that are being pulled. A second pull of one waits, and then finds it cached. */
  readonly #busy = new Set<string>();
  readonly #changed = new Condition();

  constructor(tool: PullTool, caller: CallerOptions, clock: Clock) {
    this.#tool = tool;
    this.#caller = caller;
    this.#clock = clock;
  }

  /** Rejects with a message that starts as containerd's does. */
  async pull(image: string, signal: AbortSignal): Promise<LoadedImage> {
    const name = fullName(image);
    const mayBegin = (): boolean => this.#busy.size < CONCURRENT_PULLS_MAX && !this.#busy.has(name);
    while (!mayBegin() && !signal.aborted) await this.#changed.until(mayBegin, signal);
    signal.throwIfAborted();
    this.#busy.add(name);
    try {
      if (!IMAGE_REFERENCE.test(image)) throw new Error('invalid reference format');
      const movesName = CONTAINER_TOOLS.includes(this.#tool.name) && !name.includes('@');
      return await (movesName ? this.#pullKeepingOwn(name, signal) : this.#pull(name, signal));
    } catch (cause) {
      const why = (cause as Error).message;
      throw new Error(`failed to pull and unpack image "${name}": ${why}`, { cause });
    } finally {
      this.#busy.delete(name);
      this.#changed.notify();
    }
  }

  /** Without the lock, another server could confuse the pulled image with the user's. */
  #pullKeepingOwn(name: string, signal: AbortSignal): Promise<LoadedImage> {
    const wait = async (): Promise<void> => {
      await delay(this.#clock, LOCK_POLL_MS, signal);
      signal.throwIfAborted();
    };
    return whileLocked(pullLockOf(name, this.#caller), wait, async () => {
      // A cancelled pull must give the name back too.
      const restore = await keepOwnImage(name, this.#runner(new AbortController().signal));
      return this.#pull(name, signal).finally(restore);
    });
  }

  async #pull(name: string, signal: AbortSignal): Promise<LoadedImage> {
    const resolved = await this.#tool.resolve(name, this.#runner(signal));
    const [, digest = resolved] = name.split('@');
    if (!/^sha\d+:[\da-f]+$/.test(digest)) throw new Error(`${this.#tool.name} gave no digest`);
    const pinned = `${repositoryOf(name)}@${digest}`;
    const download = async (scratch: string): Promise<string> => {
      // skopeo and buildah would end a path at its first colon.
      const [cwd, path] = scratch.includes(':') ? [scratch, 'pulled'] : ['.', `${scratch}/pulled`];
      await this.#runner(signal, cwd)(this.#tool.write({ name, pinned }, path), 'download');
      return join(scratch, 'pulled');
    };
    let image = findPulled(digest, this.#caller);
    if (image === undefined) {
      [image] = (await cacheImages(download, { ...this.#caller, name, signal })) as [LoadedImage];
      notePulled(image, digest);
    }
    return { ...image, name, digests: [digest], pulledAs: pinned };
  }

  #runner(signal: AbortSignal, cwd = '.'): RunTool {
    const { name, words } = this.#tool;
    return async (args, kind) => {
      const output = { stdout: '', stderr: '' };
      const command = await startCommand([...words, ...args], {
        env: this.#caller.env ?? process.env,
        cwd,
        encoding: 'latin1',
        onOutput: (text, stream) => {
          output[stream] = (output[stream] + text).slice(-OUTPUT_BYTES_MAX);
        },
      });
      const minutes = TIMEOUTS_MINUTES[kind];
      const cancelTimeout = this.#clock.after(minutes * 60_000, () => {
        output.stderr = `it did not finish within ${minutes} min`;
        command.signal('SIGKILL');
      });
      const stopListening = onAbort(signal, () => command.signal('SIGKILL'));
      const { code } = await command.exited;
      cancelTimeout();
      stopListening();
      await command.kill();
      if (code === 0) return Buffer.from(output.stdout, 'latin1');
      throw new Error(`${name}: ${complaintOf(output.stderr) ?? `exit code ${code}`}`);
    };
  }
}

/**
 * A tool's error message, for an Event. It omits the time, which would make each failure a new
 * Event, and the parts of a URL that may hold a proxy's password or a download's signature.
 */
function complaintOf(stderr: string): string | undefined {
  const text = Buffer.from(stderr, 'latin1').toString().trim();
  const [, logged] = /level=fatal msg="(.*)"$/.exec(text) ?? [];
  const complaint = logged?.replace(/\\(["\\n])/g, (_, each: string) =>
    each === 'n' ? ' ' : each,
  );
  const last = text.slice(Math.max(0, text.search(/^Error\b/m)));
  const words = (complaint ?? last).split(/\s+/).map(withoutSecrets);
  return words.join(' ').slice(-COMPLAINT_LENGTH_MAX) || undefined;
}

function withoutSecrets(word: string): string {
  if (!/(https?|socks5h?):\/\//.test(word)) return word;
  return word.replace(/:\/\/[^/]*@/, '://').replace(/\?[^"]*/, '');
}
