/** A second local user for tests. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Test } from 'tap';

/** The options of a test that starts a process of another user. */
export const AS_ROOT = { skip: process.geteuid?.() !== 0 && 'needs root' };
export const STRANGER_UID = 4321;

const RELAY = `
  const server = net.createServer((near) => {
    const far = net.connect(process.argv[1], '127.0.0.1');
    stream.pipeline(near, far, near, () => undefined);
  });
  server.listen(0, '127.0.0.1', () => console.log('127.0.0.1:' + server.address().port));`;

/** Returns the address of another user's port, from which that user connects to `target`. */
export async function relayAsStranger(t: Test, target: string): Promise<string> {
  const port = target.slice(target.lastIndexOf(':') + 1);
  const script = `process.setuid(${STRANGER_UID}); ${RELAY}`;
  const child = spawn(process.execPath, ['-e', script, port], { env: {} });
  t.teardown(() => void child.kill());
  const [line] = (await once(child.stdout, 'data')) as [Buffer];
  return line.toString().trim();
}
