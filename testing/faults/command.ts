/** Runs keelson's CLI commands to completion, as an operator would. */
import { builtPath } from '../../base/node/package-info';
import { runToEnd } from '../../base/node/process/child-process';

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
export async function runKeelson(args: readonly string[], limits: Limits = {}): Promise<string> {
  const { timeout: timeoutMs = TIMEOUT_MS, signal } = limits;
  const command = [builtPath('bin/keelson.ts'), ...args];
  const { stdout, complaint } = await runToEnd(process.execPath, command, { timeoutMs, signal });
  if (complaint === undefined) return stdout;
  throw new Error(`keelson ${args.join(' ')}: ${`${stdout}${complaint}`.trim()}`);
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
