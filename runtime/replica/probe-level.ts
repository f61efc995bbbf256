/**
 * Reads a LevelDB directory in a child process. On some corruption LevelDB aborts its process, and
 * only a parent can tell that from a kill or a power cut (S7).
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';

const CRASH_SIGNALS = /^SIG(ABRT|SEGV|BUS|ILL|FPE|TRAP)$/;

/**
 * It must not outlive the parent, which holds the directory's lock: its write fails if the parent
 * is gone, and its input ends with the parent. Compacting an empty range waits for a merge that is
 * due.
 */
const SCRIPT = `
const [, level, directory] = require('node:process').argv;
const { Level } = require(level);
process.stdin.on('close', () => process.kill(process.pid, 'SIGKILL')).resume().unref();
require('node:fs').writeSync(1, 'loaded');
(async () => {
  const database = new Level(directory, { keyEncoding: 'view' });
  const keys = database.keys();
  while ((await keys.nextv(1000)).length > 0);
  const last = new Uint8Array(33).fill(0xff);
  await database.compactRange(last, last);
  await database.close();
})();`;

/** Resolves with the signal if LevelDB crashed. Any other ending says nothing about the state. */
export async function probeLevel(directory: string): Promise<string | undefined> {
  try {
    const child = spawn(process.execPath, ['-e', SCRIPT, require.resolve('level'), directory], {
      stdio: ['pipe', 'pipe', 'ignore'],
      env: { ...process.env, ELECTRON_RUN_AS_NODE: '1' },
    });
    await once(child, 'spawn');
    const [output] = await Promise.all([child.stdout.toArray(), once(child, 'close')]);
    const signal = child.signalCode ?? '';
    return output.length > 0 && CRASH_SIGNALS.test(signal) ? signal : undefined;
  } catch {
    // This process may not start another. The scrub that follows still checks the state.
    return undefined;
  }
}
