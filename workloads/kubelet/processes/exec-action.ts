/** The command of an exec probe or hook. */
import { Writable } from 'node:stream';
import type { Container } from '../../../apiserver/controllers';
import { MissingProgramError, type ContainerEntry, type ExecSupervisor } from '../../pod-runtime';

/** Resolves with the output of a failure, and rejects if it cannot start. */
export type ExecAction = (
  command: readonly string[],
  supervisor: ExecSupervisor,
) => Promise<string | undefined>;

/** The kubelet's limit. */
const OUTPUT_BYTES_MAX = 10 * 1024;
/** A shell's exit code for a program that it cannot find. */
const NOT_FOUND_EXIT_CODE = 127;
const MISSING_PROGRAM = /sh: .*: (command )?not found$/;
const FILE_ERROR =
  /No such file|nonexistent|Read-only file|Permission denied|Cannot find module|can(no|')t open/i;
/** Folders that an image leaves to its container. */
const SCRATCH_FOLDERS = ['/tmp', '/var/tmp', '/run', '/var/run', '/dev/shm'];

/**
 * A mapped image has this machine's files in place of its own. A failure for lack of one says
 * nothing about the container, so it goes to `onExcused` and counts as a success.
 */
export function execAction(
  entry: ContainerEntry,
  container: Container,
  onExcused: (message: string) => void,
): ExecAction {
  /** The commands that have succeeded, and so lack nothing. */
  const proven = new Set<string>();
  return async (command, supervisor) => {
    const { signal } = supervisor;
    const mayLack = entry.isMapped && !proven.has(command.join(' '));
    let bytes = Buffer.alloc(0);
    const output = new Writable({
      write: (chunk: Buffer, _encoding, done) => {
        bytes = Buffer.concat([bytes, chunk.subarray(0, OUTPUT_BYTES_MAX - bytes.length)]);
        done();
      },
    });
    let lack: string | undefined;
    try {
      const code = await entry.exec(
        command,
        { stdout: output, stderr: output, signal },
        supervisor,
      );
      if (code === 0) {
        proven.add(command.join(' '));
        return undefined;
      }
      lack = mayLack ? lackOf(container, code, bytes.toString()) : undefined;
      if (lack === undefined) return bytes.toString();
    } catch (error) {
      if (!mayLack || !(error instanceof MissingProgramError)) throw error;
      lack = error.message;
    }
    onExcused(
      `The probe or hook [${command.join(' ')}] counts as passed, because it needs files of ` +
        `image ${container.image ?? ''}, which is only mapped to a command: ${lack}`,
    );
    return undefined;
  };
}

function lackOf(
  { volumeMounts = [], command = [], args = [], env = [], workingDir = '/' }: Container,
  code: number,
  output: string,
): string | undefined {
  const folders = [...SCRATCH_FOLDERS, ...volumeMounts.map(({ mountPath }) => mountPath)];
  // A file that the container is told about is one that it may create.
  const named = pathsIn([...command.slice(1), ...args, ...env.map(({ value }) => value)].join(' '));
  const isOwn = (path: string): boolean =>
    named.includes(path) ||
    folders.some((each) => `${path}/`.startsWith(each.replace(/\/?$/, '/')));
  const isAboutImage = (line: string): boolean => {
    // A message starts with its program.
    const paths = pathsIn(line.replace(/^\S*:/, ''));
    const isOfOwnFile = paths.length === 0 ? isOwn(workingDir) : paths.some(isOwn);
    return MISSING_PROGRAM.test(line) || (FILE_ERROR.test(line) && !isOfOwnFile);
  };
  const line = output.split('\n').find(isAboutImage);
  return line ?? (code === NOT_FOUND_EXIT_CODE ? `exit code ${code}` : undefined);
}

function pathsIn(text: string): readonly string[] {
  return text.match(/(?<![\w.-])\/[\w./-]+/g) ?? [];
}
