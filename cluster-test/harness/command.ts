/** Commands of keelson as an operator types them, run to their end. */
import { execFile } from 'node:child_process';
import { builtPath } from '../../base/node/package-info';

const TIMEOUT_MS = 30_000;
/** For commands that read a whole state, beside others that do. */
export const READING_TIMEOUT_MS = 300_000;
const RETRY_MS = 500;
/** Longer than the longest fault that may be in a command's way. */
const PATIENCE_MS = 90_000;

/** Runs a command; resolves with what it prints, rejects with what it complains about. */
export function runKeelson(args: readonly string[], timeout = TIMEOUT_MS): Promise<string> {
  return new Promise((resolve, reject) => {
    const command = [builtPath('bin/keelson.ts'), ...args];
    execFile(process.execPath, command, { timeout }, (error, stdout, stderr) => {
      if (error === null) resolve(stdout);
      else {
        const said = `${stdout}${stderr}`.trim() || error.message;
        reject(new Error(`keelson ${args.join(' ')}: ${said}`));
      }
    });
  });
}

/** The same, again and again until it succeeds: other faults may be in its way. */
export async function insistOnKeelson(args: readonly string[], timeout?: number): Promise<string> {
  const deadlineMs = performance.now() + PATIENCE_MS;
  for (;;) {
    try {
      return await runKeelson(args, timeout);
    } catch (error) {
      if (performance.now() > deadlineMs) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
}
