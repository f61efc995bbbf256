/** The command of an exec probe or hook. */
import { Writable } from 'node:stream';
import type { Container } from '../../../apiserver/controllers';
import { MissingProgramError, type ContainerEntry } from '../../pod-runtime';

/** Resolves with the output of a failure, and rejects if it cannot start. `signal` kills it. */
export type ExecAction = (
  command: readonly string[],
  signal: AbortSignal,
) => Promise<string | undefined>;

/** The kubelet's limit. */
const OUTPUT_BYTES_MAX = 10 * 1024;
/** A shell's, for a program that it cannot find. */
const NOT_FOUND_EXIT_CODE = 127;
const MISSING_PROGRAM = /sh: .*: (command )?not found$/;
const FILE_ERROR =
  /No such file|nonexistent|Read-only file|Permission denied|Cannot find module|can(no|')t open/i;
/** An image leaves these to its container. */
const SCRATCH_FOLDERS = ['/tmp', '/run', '/dev/shm'];

/**
 * A mapped image has this machine's files in place of its own. A failure for lack of one says
 * nothing about the container, so it goes to `onExcused` and counts as a success.
 */
export function execAction(
  entry: ContainerEntry,
  container: Container,
  onExcused: (message: string) => void,
): ExecAction {
  return async (command, signal) => {
    let bytes = Buffer.alloc(0);
    const output = new Writable({
      write: (chunk: Buffer, _encoding, done) => {
        bytes = Buffer.concat([bytes, chunk.subarray(0, OUTPUT_BYTES_MAX - bytes.length)]);
        done();
      },
    });
    let lack: string | undefined;
    try {
      const code = await entry.exec(command, { stdout: output, stderr: output, signal }, signal);
      if (code === 0) return undefined;
      lack = entry.isMapped ? lackOf(container, code, bytes.toString()) : undefined;
      if (lack === undefined) return bytes.toString();
    } catch (error) {
      if (!entry.isMapped || !(error instanceof MissingProgramError)) throw error;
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
  { volumeMounts = [] }: Container,
  code: number,
  output: string,
): string | undefined {
  const own = [...SCRATCH_FOLDERS, ...volumeMounts.map(({ mountPath }) => mountPath)];
  const isAboutImage = (line: string): boolean =>
    MISSING_PROGRAM.test(line) ||
    (FILE_ERROR.test(line) && !own.some((folder) => line.includes(folder)));
  const line = output.split('\n').find(isAboutImage);
  return line ?? (code === NOT_FOUND_EXIT_CODE ? `exit code ${code}` : undefined);
}
