/** Turns the values of `--image` into commands that work from any directory. */
import { accessSync, constants, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { splitWords } from '../../base/encoding/shell';
import { CommandError } from '../../base/failure';
import { IMAGE_PATTERN } from '../../workloads';
import type { Caller } from './environment';
import { statOf } from './paths';

/** An image, and what runs in its place. */
export interface Mapping {
  /** As the `image` of a pod rule. */
  readonly image: string;
  /** An absolute path, then the arguments. */
  readonly words: readonly [string, ...string[]];
  /** The program, and the arguments that name files or folders. */
  readonly paths: readonly string[];
}

/** Throws a `CommandError` for a name that can match no image, or a command that cannot run. */
export function mappingOf(
  image: string,
  command: string | readonly string[],
  caller: Caller,
): Mapping {
  const { cwd } = caller;
  try {
    if (!IMAGE_PATTERN.test(image)) {
      throw new RangeError('this cannot match an image; "*" is the only wildcard');
    }
    const [name = '', ...given] = typeof command === 'string' ? wordsOf(command, cwd) : command;
    const [script = ''] = given;
    const program = programOf(name, caller);
    if (/^\.{0,2}\/.*\.\w+$/.test(script) && statOf(resolve(cwd, script)) === undefined) {
      throw new RangeError(`${resolve(cwd, script)} does not exist`);
    }
    const words = given.map((word) => withAbsolutePath(word, cwd));
    const paths = words.map((word) => splitFlag(word)[1]).filter(isExistingPath);
    return { image, words: [program, ...words], paths: [program, ...paths] };
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new CommandError(`Cannot run image ${JSON.stringify(image)}: ${error.message}.`);
  }
}

/** The absolute path of a program on the caller's `PATH`. */
export function findOnPath(name: string, { searchPath }: Caller): string | undefined {
  return searchPath.map((folder) => resolve(folder, name)).find(isExecutable);
}

/** The caller's shell has removed the quotes around a path with spaces. */
function wordsOf(command: string, cwd: string): readonly string[] {
  const isOnePath = command.includes('/') && statOf(resolve(cwd, command)) !== undefined;
  return isOnePath ? [command] : splitWords(command);
}

function programOf(name: string, caller: Caller): string {
  if (name === '') throw new RangeError('the command is empty');
  if (/^\w+=/.test(name)) throw new RangeError(`to set a variable, start with "env ${name}"`);
  if (name.startsWith('~')) throw new RangeError('"~" is not expanded here; use $HOME');
  const path = resolve(caller.cwd, name);
  if (!name.includes('/')) {
    const found = findOnPath(name, caller);
    if (found !== undefined) return found;
    const hint = statOf(path)?.isFile() === true ? `; for the file here, write ./${name}` : '';
    throw new RangeError(`"${name}" is not on PATH${hint}`);
  }
  if (statOf(path) === undefined) throw new RangeError(`${path} does not exist`);
  if (!isExecutable(path)) throw new RangeError(`${path} is not an executable file`);
  return path;
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

/** A bare word is a path only if it names a file: `run` may be a folder and a subcommand. */
function withAbsolutePath(word: string, cwd: string): string {
  const [flag, value] = splitFlag(word);
  if (value === '' || value.startsWith('/')) return word;
  const stats = statOf(resolve(cwd, value));
  const isPath = /^\.\.?(\/\S*)?$/.test(value) || (value.includes('/') ? stats : stats?.isFile());
  return isPath ? flag + resolve(cwd, value) : word;
}

function splitFlag(word: string): readonly [flag: string, value: string] {
  const [flag = ''] = /^[\w-]+=/.exec(word) ?? [];
  return [flag, word.slice(flag.length)];
}

function isExistingPath(word: string): boolean {
  return word.startsWith('/') && statOf(word) !== undefined;
}
