/** Turns the values of `--image` into commands that work from any directory. */
import { closeSync, openSync, readSync } from 'node:fs';
import { basename, dirname, extname, resolve } from 'node:path';
import { splitWords } from '../../base/encoding/shell';
import { CommandError } from '../../base/failure';
import { findProgram } from '../../base/node/process/find-program';
import { isExecutable } from '../../base/node/process/is-executable';
import { IMAGE_PATTERN } from '../../workloads';
import type { Caller } from './environment';
import { statOf } from './paths';

/** An image, and what runs in its place. */
export interface Mapping {
  /** As the `image` of a pod rule. */
  readonly image: string;
  /** Limits it to the containers whose `command` starts with this path or file name. */
  readonly program?: string | undefined;
  /** An absolute path, then the arguments. */
  readonly words: readonly [string, ...string[]];
  /** The program, and the arguments that name files or folders. */
  readonly paths: readonly string[];
}

/** `key` is `IMAGE[#PROGRAM]`. Throws a `CommandError` for a bad key or command. */
export function mappingOf(
  key: string,
  command: string | readonly string[],
  caller: Caller,
): Mapping {
  const { cwd } = caller;
  const [, image = key, named] = /^([^#]*)#(.+)$/.exec(key) ?? [];
  try {
    if (!IMAGE_PATTERN.test(image)) {
      throw new RangeError('this cannot match an image; "*" is the only wildcard');
    }
    if (named !== undefined && key.includes('*')) {
      throw new RangeError('a name with a program cannot have "*"');
    }
    const [name = '', ...given] = typeof command === 'string' ? wordsOf(command, cwd) : command;
    if ([name, ...given].join().includes('\0')) throw new RangeError('the command has a NUL byte');
    const [script = ''] = given;
    const program = programOf(name, caller);
    const interpreter = checkFormat(program);
    if (isMissingScript(script, cwd))
      throw new RangeError(`${resolve(cwd, script)} does not exist`);
    const words = given.map((word) => withAbsolutePath(word, cwd));
    const paths = words.map((word) => splitFlag(word)[1]).filter(isExistingPath);
    if (interpreter !== undefined) paths.push(interpreter);
    return { image, program: named, words: [program, ...words], paths: [program, ...paths] };
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new CommandError(`Cannot run image ${JSON.stringify(key)}: ${error.message}.`);
  }
}

/** `IMAGE[#PROGRAM]`, as the user wrote it. */
export function keyOf({ image, program }: Mapping): string {
  return program === undefined ? image : `${image}#${program}`;
}

/** `named` is the first word of a container's `command`. */
export function isForProgram({ program }: Mapping, named = ''): boolean {
  return [undefined, named, basename(named)].includes(program);
}

/** Sorts last the mapping that names a program, and then the one that spells out the most. */
export function bySpecificity(a: Mapping, b: Mapping): number {
  const measures = [
    ({ program }: Mapping) => Number(program !== undefined),
    ({ image }: Mapping) => image.replaceAll('*', '').length,
    ({ image }: Mapping) => Number(!image.includes('*')),
    ({ program = '' }: Mapping) => program.length,
  ];
  return measures.map((measure) => measure(a) - measure(b)).find((order) => order !== 0) ?? 0;
}

/** Splits a command into words, unless it is one existing path that a shell has unquoted. */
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
    const found = findProgram(name, caller.searchPath);
    if (found !== undefined) return found;
    const hint = statOf(path)?.isFile() === true ? `; for the file here, write ./${name}` : '';
    throw new RangeError(`"${name}" is not on PATH${hint}`);
  }
  if (statOf(path) === undefined) throw new RangeError(`${path} does not exist`);
  if (!isExecutable(path)) throw new RangeError(`${path} is not an executable file`);
  return path;
}

/**
 * Rejects a program that would fail only in the Pod, with "not found" or a shell's syntax error.
 * Returns the interpreter of a script.
 */
function checkFormat(program: string): string | undefined {
  const head = headOf(program);
  const [, interpreter] = /^#![ \t]*(\/\S*)/.exec(head) ?? [];
  if (/^#!.*\r\n/.test(head)) throw new RangeError(`${program} has Windows line endings`);
  if (interpreter !== undefined && !isExecutable(interpreter)) {
    throw new RangeError(`${program} needs ${interpreter}, which does not exist`);
  }
  const [magic, system] =
    process.platform === 'darwin' ? ['\x7fELF', 'Linux'] : ['\xcf\xfa\xed\xfe', 'macOS'];
  if (head.startsWith(magic)) throw new RangeError(`${program} was built for ${system}`);
  return interpreter;
}

/** Empty for a program that may be run but not read. */
function headOf(program: string): string {
  try {
    const head = Buffer.alloc(256);
    const file = openSync(program, 'r');
    const length = readSync(file, head);
    closeSync(file);
    return head.toString('latin1', 0, length);
  } catch {
    return '';
  }
}

/** Whether a word names a missing script. A path in an unknown folder may be that of a mount. */
function isMissingScript(word: string, cwd: string): boolean {
  const isInFolder = /^\/.+\//.test(word) && isExistingPath(dirname(word));
  const isOwn = isInFolder || /^\.\.?\//.test(word);
  return isOwn && extname(word) !== '' && !isExistingPath(resolve(cwd, word));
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
