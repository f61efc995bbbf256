/**
 * Reads a LevelDB directory in a child process. On some corruption LevelDB aborts its process, and
 * only a parent can tell that from a kill or a power cut (S7).
 *
 * A member with peers does this after four starts without a full scrub or a clean shutdown, and
 * then scrubs the state before use. A packaged program cannot start Node.js, so it only scrubs.
 */
import { once } from 'node:events';
import { spawn } from '../../base/node/process/child-process';
import { splitAnchored } from '../../base/node/disk/held-directory';
import { helperEnvironment } from '../../base/node/process/inheritance';
import { isPackaged } from '../../base/node/process/is-packaged';

const CRASH_SIGNALS = /^SIG(ABRT|SEGV|BUS|ILL|FPE|TRAP)$/;
/** A volume that hangs may block the child before it runs the script. */
const LOAD_TIMEOUT_MS = 30_000;

/**
 * The child's program. It must not outlive the parent, which holds the directory's lock: its write
 * fails if the parent is gone, and its input ends with the parent. Compacting an empty range waits
 * for a merge that is due.
 */
const SCRIPT = `
const [, level, directory] = require('node:process').argv;
const { Level } = require(level);
const end = () => process.kill(process.pid, 'SIGKILL');
const say = (word) => require('node:fs').writeSync(1, word);
process.stdin.on('close', end).resume();
say('<loaded>');
(async () => {
  const database = new Level(directory, { keyEncoding: 'view', createIfMissing: false });
  const keys = database.keys();
  while ((await keys.nextv(1000)).length > 0);
  const last = new Uint8Array(33).fill(0xff);
  await database.compactRange(last, last);
  await database.close();
})().catch((error) => error.code === 'LEVEL_CORRUPTION' && say('<corrupt>')).finally(end);`;

/** Resolves with how LevelDB failed, if it did. Any other ending says nothing about the state. */
export async function probeLevel(directory: string): Promise<string | undefined> {
  if (isPackaged()) return undefined;
  try {
    const anchored = splitAnchored(directory);
    const path = anchored === undefined ? directory : `/proc/self/fd/3${anchored.rest}`;
    const child = spawn(process.execPath, ['-e', SCRIPT, require.resolve('level'), path], {
      env: helperEnvironment(),
      stdio: ['pipe', 'pipe', 'ignore', anchored?.fd ?? 'ignore'],
    });
    await once(child, 'spawn');
    const timer = setTimeout(() => child.kill('SIGKILL'), LOAD_TIMEOUT_MS);
    let output = '';
    child.stdout?.setEncoding('utf8').on('data', (text: string) => {
      output += text;
      if (output.includes('<loaded>')) clearTimeout(timer);
    });
    await once(child, 'close').finally(() => clearTimeout(timer));
    // A scan reports an invalid key on which a point read aborts.
    if (output.includes('<corrupt>')) return 'a corruption error';
    const signal = child.signalCode ?? '';
    return output.includes('<loaded>') && CRASH_SIGNALS.test(signal) ? signal : undefined;
  } catch {
    // This process may not start another. The scrub that follows still checks the state.
    return undefined;
  }
}
