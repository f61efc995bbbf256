/** The helper's side of `HelperCalls`. */
import { Socket } from 'node:net';
import { parentPort, type MessagePort } from 'node:worker_threads';
import { lockOnBehalfOf } from '../../disk/directory-lock';
import type { LocalLink } from '../../network/local-link';
import { serveCall } from '../../thread/calls';
import { postCopy } from '../../thread/post-copy';
import { programId } from './begin';
import { PIPE_DESCRIPTOR, type BytePipe } from './contract';
import { FramePipe } from './frame-pipe';
import type { ToHelper, ToProgram } from './helper-calls';

/** An object whose methods the program calls. */
export type HelperHost = object & { readonly accept?: (link: LocalLink) => void };

/** Serves the program until that ends, or ends this helper. The host gets a way to log there. */
export function serveProgram(createHost: (log: (line: string) => void) => HelperHost): void {
  const program = programId();
  if (program !== undefined) lockOnBehalfOf(program);
  const bytes = program === undefined ? pipeOfThread(parentPort as MessagePort) : pipeOfProcess();
  const pipe: FramePipe<ToProgram, ToHelper> = new FramePipe(bytes, {
    onMessage: (message) => {
      if (message === 'ping') pipe.send(message);
      else void serveCall(host, message, (outcome) => pipe.send(outcome));
    },
    onLink: (link) => host.accept?.(link),
  });
  const host = createHost((line) => pipe.send({ kind: 'log', line }));
}

function pipeOfProcess(): BytePipe {
  const socket = new Socket({ fd: PIPE_DESCRIPTOR });
  // 'close' follows every error. After 'end', it would wait for writes to a program that is gone.
  socket.on('error', () => undefined);
  socket.once('end', endProcess).once('close', endProcess);
  return {
    write: (bytes) => void socket.write(bytes),
    listen: (onBytes) => void socket.on('data', onBytes),
  };
}

/**
 * Runs the handlers of the exit, and nothing else. An exit would wait for the thread pool, and
 * destroy LevelDB's globals under its running threads, while the next member waits for the lock.
 */
function endProcess(): void {
  process.once('exit', () => process.kill(process.pid, 'SIGKILL'));
  process.exit();
}

function pipeOfThread(port: MessagePort): BytePipe {
  return {
    write: (bytes) => postCopy(port, bytes),
    listen: (onBytes) =>
      void port.on('message', (bytes: Uint8Array | null) => {
        // This ends only the thread. Unlike `terminate`, it lets the code cache be written.
        if (bytes === null) process.exit();
        onBytes(Buffer.from(bytes.buffer));
      }),
  };
}
