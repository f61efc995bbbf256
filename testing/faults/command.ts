/** Runs keelson's CLI commands to completion, as an operator would. */
import { execFile } from 'node:child_process';
import { builtPath } from '../../base/node/package-info';

const TIMEOUT_MS = 30_000;
/** Timeout for commands that read a whole state, possibly several at once. */
export const READING_TIMEOUT_MS = 300_000;
const RETRY_MS = 500;
/** Longer than the longest fault that may block a command. */
const RETRY_TIMEOUT_MS = 90_000;

/** When a command is ended. */
interface Limits {
  readonly timeout?: number;
  readonly signal?: AbortSignal;
}

/** Runs a command. Resolves with its output, or rejects with its error message. */
export function runKeelson(args: readonly string[], limits: Limits = {}): Promise<string> {
  return new Promise((resolve, reject) => {
    const command = [builtPath('bin/keelson.ts'), ...args];
    execFile(
      process.execPath,
      command,
      { timeout: TIMEOUT_MS, ...limits },
      (error, stdout, stderr) => {
        if (error === null) resolve(stdout);
        else {
          const said = `${stdout}${stderr}`.trim() || error.message;
          reject(new Error(`keelson ${args.join(' ')}: ${said}`));
        }
      },
    );
  });
}

/** Retries a command for up to `RETRY_TIMEOUT_MS`, since other faults may block it. */
export async function insistOnKeelson(
  args: readonly string[],
  limits: Limits = {},
): Promise<string> {
  const deadlineMs = performance.now() + RETRY_TIMEOUT_MS;
  for (;;) {
    try {
      return await runKeelson(args, limits);
    } catch (error) {
      limits.signal?.throwIfAborted();
      if (performance.now() > deadlineMs) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
}
