/** The TCP sockets as `lsof` lists them, for macOS. Only root sees those of other users. */
import { runToEnd } from '../../process/child-process';
import type { SocketOwner, SocketOwners, SocketTable } from './socket-table';

const TIMEOUT_MS = 10_000;
const MAPPED_ADDRESS = /\[::(?:ffff:)?(\d+\.[\d.]+)\]/g;

export class LsofTable implements SocketTable {
  async requireUsable(): Promise<void> {
    await runLsof(['-v']);
  }

  async find(names: ReadonlySet<string>): Promise<SocketOwners> {
    const owners = new Map<string, SocketOwner>();
    let uid: number | undefined;
    // A line is a letter and a value: `p` begins a process, `u` is its user, and `n` a socket.
    for (const line of (await runLsof(['-nPw', '-iTCP', '-Fun'])).split('\n')) {
      if (line.startsWith('p')) uid = undefined;
      if (/^u\d+$/.test(line)) uid = Number(line.slice(1));
      if (!line.startsWith('n') || uid === undefined) continue;
      const name = line.slice(1).replace(MAPPED_ADDRESS, '$1');
      if (names.has(name)) owners.set(name, uid);
    }
    return owners;
  }
}

/** Returns what `lsof` prints. Its exit code is 1 also if it just finds nothing. */
export async function runLsof(words: readonly string[]): Promise<string> {
  const env = { PATH: `${process.env['PATH'] ?? ''}:/usr/sbin` };
  return (await runToEnd('lsof', words, { env, timeoutMs: TIMEOUT_MS })).stdout;
}
