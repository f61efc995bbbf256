/** Joins an image's command with the `command` and `args` of a container. Pure. */
import { basename } from 'node:path';
import type { ContainerLaunch } from '../../workloads';
import type { Mapping } from './mappings';
import { isWithin } from './paths';

const SHELL = /^(a|ba|da|k|z)?sh$/;
const SCRIPT = /^[^-].*\.([cm]?[jt]s|py|rb|sh|jar)$/;

/**
 * The arguments that follow the image's command. The program of the container's `command` is
 * dropped, with the words that the image's command repeats: `node ./op.mjs` replaces all but the
 * flag of `[node, /app/main.js, --flag]`. Throws if the rest would not suit the image's command.
 */
export function podArguments(
  { words: [program, ...own] }: Mapping,
  { image, command, args, mounts }: Pick<ContainerLaunch, 'image' | 'command' | 'args' | 'mounts'>,
): readonly string[] {
  const [named, ...rest] = command;
  if (named === undefined) return args;
  const isShell = SHELL.test(basename(named));
  const isMappedToShell = SHELL.test(basename(program)) && own.length === 0;
  if (isMappedToShell && !isShell) {
    if (mounts.some(({ mountPath }) => isWithin(named, mountPath))) return [...command, ...args];
    throw new Error(
      `The container runs ${named}, but image ${image} is mapped to a shell. Map it to that program.`,
    );
  }
  if (isShell && !isMappedToShell && /^-\w*c\w*$/.test(rest[0] ?? args[0] ?? '')) {
    throw new Error(
      `The container runs a script with ${named}, but image ${image} is mapped to ${program}. ` +
        `Map it to ${basename(named)}, and put the programs of the script on PATH.`,
    );
  }
  const words = [...rest, ...args];
  const firstNew = [...words, undefined].findIndex((word, index) => !isRepeated(word, own[index]));
  // A flag at the end of the repeated words stays, because its value may follow.
  return words.slice(words.slice(0, firstNew).findLastIndex((word) => !word.startsWith('-')) + 1);
}

function isRepeated(word: string | undefined, own: string | undefined): boolean {
  if (word === undefined || own === undefined) return false;
  return word === own || (SCRIPT.test(word) && SCRIPT.test(own));
}
