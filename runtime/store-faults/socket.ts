/** The Unix socket in a data directory on which the hub of the store's faults listens. */
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { CommandError } from '../../base/failure';
import { HeldDirectory } from '../../base/node/disk/held-directory';
import { PATH_BYTES_MAX } from '../../base/node/network/unix-socket';
import { FramePipe } from '../../base/node/process/offload/frame-pipe';

const NAME = 'faults.sock';

/** The socket's path, which is valid while the directory is held. On Linux, it is always short. */
export function socketPathIn(held: HeldDirectory): string {
  const path = join(held.anchored, NAME);
  if (Buffer.byteLength(path) <= PATH_BYTES_MAX) return path;
  throw new CommandError(
    `Faults need a socket in ${held.path}, but that path is too long. Use a symbolic link to it.`,
  );
}

/** Connects to the hub of a data directory. The caller handles the socket's `error`. */
export function dialHub(dataDir: string): Socket {
  using cleanup = new DisposableStack();
  const held = cleanup.adopt(HeldDirectory.hold(dataDir), (it) => it.close());
  // The system has resolved the path when this returns.
  return connect(socketPathIn(held));
}

/** Carries messages over a socket. */
export function messagesOn<Sent, Received>(
  socket: Socket,
  onMessage: (message: Received) => void,
): Pick<FramePipe<Sent, Received>, 'send'> {
  const write = (bytes: Uint8Array): void => {
    if (socket.writable) socket.write(bytes);
  };
  return new FramePipe({ write, listen: (onBytes) => socket.on('data', onBytes) }, { onMessage });
}
