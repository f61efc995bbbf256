/** How each tool is told to ask a registry for an image. keelson has no client of its own. */
import { createHash, randomUUID } from 'node:crypto';
import { basename, resolve } from 'node:path';
import { splitWords } from '../../../base/encoding/shell';
import { CommandError } from '../../../base/failure';
import { findProgram } from '../../../base/node/process/find-program';
import { fullName, repositoryOf } from '../../../base/encoding/image-names';
import { PLATFORM } from '../archive/platform';
import type { Caller } from '../environment';

/** Runs the tool with more arguments. Resolves with its output, or rejects with its complaint. */
export type RunTool = (args: readonly string[], kind: 'query' | 'download') => Promise<Buffer>;

/** The two steps of a pull. Names are full ones. */
interface Dialect {
  /** Asks the registry, and resolves with the digest to which the name leads. */
  resolve(name: string, run: RunTool): Promise<string>;
  /** The arguments that then write the image to `path`, as an archive or an OCI layout. */
  write(image: { readonly name: string; readonly pinned: string }, path: string): readonly string[];
}

/** A tool that can pull. */
export interface PullTool extends Dialect {
  readonly name: string;
  /** The program, and the options that the user has given it. */
  readonly words: readonly string[];
}

/**
 * A container tool's pull takes the name from the user's own image, which may exist nowhere else.
 * This gives that image a second name, and resolves with a function that moves the first back.
 */
export async function keepOwnImage(name: string, run: RunTool): Promise<() => Promise<void>> {
  const kept = `localhost/keelson-kept:${randomUUID()}`;
  try {
    await run(['tag', name, kept], 'query');
  } catch {
    // There is no such image, or the tool does not work, which the pull then reports.
    return () => Promise.resolve();
  }
  return async () => {
    await run(['tag', kept, name], 'query');
    await run(['rmi', kept], 'query');
  };
}

/** The tools that keep images of their own, in the order in which they are tried. */
export const CONTAINER_TOOLS = ['docker', 'podman', 'nerdctl', 'buildah'];

/** containerd reaches a registry on this machine without TLS, or without verifying it. */
const LOOPBACK = /^(localhost|127(\.\d+){3}|\[::1\])(:\d+)?\//;

const DIALECTS: Readonly<Record<string, Dialect>> = {
  skopeo: {
    async resolve(name, run) {
      const manifest = await run(['inspect', '--raw', ...source(name, '--tls-verify')], 'query');
      return `sha256:${createHash('sha256').update(manifest).digest('hex')}`;
    },
    write: ({ pinned }, path) => [
      'copy',
      '--quiet',
      '--remove-signatures',
      ...source(pinned, '--src-tls-verify'),
      `oci:${path}`,
    ],
  },
  crane: {
    resolve: async (name, run) => String(await run(['digest', name], 'query')).trim(),
    write: ({ pinned }, path) => ['pull', '--format=oci', `--platform=${PLATFORM}`, pinned, path],
  },
  docker: likeDocker((name) => [name]),
  nerdctl: likeDocker((name) => [name]),
  podman: likeDocker((name) => source(name, '--tls-verify')),
  buildah: {
    async resolve(name, run) {
      await run(
        ['pull', '--quiet', '--policy=always', ...source(name, '--tls-verify')],
        'download',
      );
      const format = '--format={{.FromImageDigest}}';
      return String(await run(['inspect', '--type=image', format, name], 'query')).trim();
    },
    write: ({ name }, path) => saveArguments(['buildah'], name, path),
  },
};

/** The container tool that the user has named, as one text. */
export function namedContainerTool(env: NodeJS.ProcessEnv): string | undefined {
  return env['CONTAINER_TOOL'] || env['KIND_EXPERIMENTAL_PROVIDER'] || undefined;
}

/** The arguments with which a container tool writes one of its images to an archive. */
export function saveArguments(words: readonly string[], image: string, file: string): string[] {
  if (!words.some((word) => basename(word) === 'buildah')) return ['save', '-o', file, image];
  // A name in an archive cannot have a digest.
  const name = image.includes('@') ? '' : `:${image}`;
  return ['push', '--quiet', image, `docker-archive:${file}${name}`];
}

/** skopeo and crane come first: they change no image of the user's. Throws a `CommandError`. */
export function choosePullTool(env: NodeJS.ProcessEnv, caller: Caller): PullTool {
  const isOnPath = (name: string): boolean => findProgram(name, caller.searchPath) !== undefined;
  const names = Object.keys(DIALECTS).join(', ');
  const command =
    (env['KEELSON_PULL_TOOL'] || undefined) ??
    ['skopeo', 'crane'].find(isOnPath) ??
    namedContainerTool(env) ??
    CONTAINER_TOOLS.find(isOnPath);
  if (command === undefined)
    throw new CommandError(`Pulling images needs one of ${names} on PATH.`);
  const [first = '', ...options] = splitWords(command);
  const program = findProgram(
    first.includes('/') ? resolve(caller.cwd, first) : first,
    caller.searchPath,
  );
  const name = [first, ...options]
    .map((word) => basename(word))
    .find((each) => Object.hasOwn(DIALECTS, each));
  const dialect = DIALECTS[name ?? ''];
  if (name === undefined || dialect === undefined) {
    throw new CommandError(
      `Cannot pull with "${first}". Set KEELSON_PULL_TOOL to one of ${names}.`,
    );
  }
  if (program === undefined)
    throw new CommandError(`Cannot pull with "${first}": it was not found.`);
  return { ...dialect, name, words: [program, ...options] };
}

function likeDocker(sourceOf: (name: string) => readonly string[]): Dialect {
  return {
    async resolve(name, run) {
      await run(['pull', '--quiet', ...sourceOf(name)], 'download');
      const output = await run(
        ['image', 'inspect', '--format={{json .RepoDigests}}', name],
        'query',
      );
      const pinned = (String(output).match(/[^"]+@[^"]+/g) ?? []).map(fullName);
      return pinned.find((each) => repositoryOf(each) === repositoryOf(name))?.split('@')[1] ?? '';
    },
    write: ({ name }, path) => saveArguments([], name, path),
  };
}

/** The arguments that name an image. Without `docker://`, a registry `dir` would be a path. */
function source(name: string, verifyFlag: string): readonly string[] {
  return [...(LOOPBACK.test(name) ? [`${verifyFlag}=false`] : []), `docker://${name}`];
}
