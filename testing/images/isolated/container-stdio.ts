/** The standard streams of a container's first process. */
import type { ChildProcess } from 'node:child_process';
import { closeSync } from 'node:fs';
import { join } from 'node:path';
import { openPipe, type Pipe } from '../../command/output-pipe';
import type { Container } from '../level';

/** Streams that are open. */
export interface ContainerStdio {
  /** For `spawn`. */
  readonly stdio: readonly (number | 'pipe' | 'ignore')[];
  /** The processes that relay the three streams. Without one, the child has the stream itself. */
  readonly relays: readonly (ChildProcess | undefined)[];
  /** Call it once the child has the streams. */
  readonly close: () => void;
}

/** One pipe for both outputs keeps the log in order. Only an interactive container has two. */
export async function openStdio(
  { folder, console }: Container,
  hasTerminal: boolean,
): Promise<ContainerStdio> {
  const isInteractive = console?.stdin === true;
  const pipes: (Pipe | undefined)[] = [];
  if (!hasTerminal) pipes[1] = await openPipe(join(folder, 'output'), 'output');
  if (!hasTerminal && isInteractive) {
    pipes[0] = await openPipe(join(folder, 'input'), 'input');
    pipes[2] = await openPipe(join(folder, 'errors'), 'output');
  }
  const [input, output, errors = output] = pipes.map((each) => each?.descriptor);
  return {
    stdio: [
      isInteractive || hasTerminal ? (input ?? 'pipe') : 'ignore',
      output ?? 'pipe',
      errors ?? 'pipe',
    ],
    relays: pipes.map((each) => each?.relay),
    close: () => {
      for (const each of pipes) if (each !== undefined) closeSync(each.descriptor);
    },
  };
}
