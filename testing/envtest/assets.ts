/** Writes the folder that `KUBEBUILDER_ASSETS` names. Parallel test runs may write it at once. */
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, join, resolve } from 'node:path';
import { CommandError } from '../../base/failure';
import { builtPath } from '../../base/node/package-info';

export interface AssetOptions {
  /** By default a cache folder, one per installation and set of `args`. */
  readonly directory?: string | undefined;
  /** Flags of `keelson envtest` that both executables run with. */
  readonly args: readonly string[];
  readonly env: NodeJS.ProcessEnv;
}

const PROGRAMS = ['kube-apiserver', 'etcd'];
const HEADER = '#!/bin/sh\n# Written by `keelson envtest`.\n';

/** Returns the folder's absolute path. Never replaces a file that it did not write. */
export function writeAssets({ directory, args, env }: AssetOptions): string {
  if (process.platform === 'win32') {
    throw new CommandError('keelson envtest writes shell scripts, which Windows cannot run.');
  }
  const folder = resolve(directory ?? cacheFolder(script('', args), env));
  fs.mkdirSync(folder, { recursive: true });
  const foreign = PROGRAMS.map((program) => join(folder, program)).find(isForeign);
  if (foreign !== undefined) {
    throw new CommandError(`${foreign} exists and is not a stand-in. Choose another --dir.`);
  }
  for (const program of PROGRAMS) {
    replaceAtomically(join(folder, program), (path) =>
      fs.writeFileSync(path, script(program, args), { mode: 0o755 }),
    );
  }
  linkKubectl(join(folder, 'kubectl'), env);
  return folder;
}

/** Harnesses signal only the process that they started, hence `exec`. */
function script(program: string, args: readonly string[]): string {
  const words = [process.execPath, builtPath('bin/keelson.ts'), `envtest-${program}`, ...args];
  const quoted = words.map((word) => `'${word.replaceAll("'", `'\\''`)}'`);
  return `${HEADER}exec ${quoted.join(' ')} -- "$@"\n`;
}

function cacheFolder(content: string, { XDG_CACHE_HOME = '' }: NodeJS.ProcessEnv): string {
  const cache = XDG_CACHE_HOME === '' ? join(homedir(), '.cache') : XDG_CACHE_HOME;
  const digest = createHash('sha256').update(content).digest('hex').slice(0, 12);
  return join(cache, 'keelson', `envtest-${digest}`);
}

function isForeign(path: string): boolean {
  const stats = fs.lstatSync(path, { throwIfNoEntry: false });
  if (stats === undefined) return false;
  return !stats.isFile() || fs.readFileSync(path).indexOf(HEADER) !== 0;
}

function linkKubectl(link: string, { PATH = '' }: NodeJS.ProcessEnv): void {
  if (fs.existsSync(link)) return;
  const candidates = PATH.split(delimiter).map((folder) => resolve(folder, 'kubectl'));
  const kubectl = candidates.find(isExecutable);
  if (kubectl !== undefined) replaceAtomically(link, (path) => fs.symlinkSync(kubectl, path));
}

function isExecutable(path: string): boolean {
  try {
    fs.accessSync(path, fs.constants.X_OK);
    return fs.statSync(path).isFile();
  } catch {
    return false;
  }
}

function replaceAtomically(path: string, write: (temporary: string) => void): void {
  const temporary = `${path}.${process.pid}`;
  write(temporary);
  fs.renameSync(temporary, path);
}
