/** The files of Unix sockets that a server listens on. */
import { lstat, rm } from 'node:fs/promises';
import { connect } from 'node:net';
import { dirname } from 'node:path';
import { systemCode } from '../errors';

const PREFIX = 'unix://';
/** libuv would cut a longer path short, and listen there. macOS has the lower limit. */
export const PATH_BYTES_MAX = process.platform === 'linux' ? 107 : 103;

/** The path of an address `unix://PATH`; undefined for `host:port`. */
export function socketPathOf(address: string): string | undefined {
  return address.startsWith(PREFIX) ? address.slice(PREFIX.length) : undefined;
}

/** Removes the socket of a process that was killed. Throws why `path` cannot be bound. */
export async function freeSocketPath(path: string): Promise<void> {
  if (Buffer.byteLength(path) > PATH_BYTES_MAX) {
    throw new Error(`the path of a socket has at most ${PATH_BYTES_MAX} bytes`);
  }
  // libuv reports a missing directory as a denied permission.
  await lstat(dirname(path));
  const found = await lstat(path).catch(() => undefined);
  if (found === undefined) return;
  if (!found.isSocket()) throw new Error('the file exists, and is not a socket');
  if (await isAbandoned(path)) await rm(path, { force: true });
}

function isAbandoned(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ path }, () => {
      socket.destroy();
      resolve(false);
    });
    socket.once('error', (error) => resolve(systemCode(error) === 'ECONNREFUSED'));
  });
}
