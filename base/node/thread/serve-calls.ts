/** The worker thread's side of a `CallThread`. */
import { parentPort } from 'node:worker_threads';
import type { Call, Reply } from './messages';

/** Sends a message to the test. */
export function send(reply: Reply): void {
  parentPort?.postMessage(reply);
}

/** Serves the test's calls with the methods of `host`, until the test ends the thread. */
export function serveCalls(host: object): void {
  parentPort?.on('message', (message: Call | 'exit') => {
    // This ends only the thread. Unlike `terminate`, it lets the code cache be written.
    if (message === 'exit') process.exit();
    void serve(host, message);
  });
}

async function serve(host: object, { callId, method, args }: Call): Promise<void> {
  try {
    const run = Reflect.get(host, method) as (...all: readonly unknown[]) => unknown;
    send({ kind: 'result', callId, value: await run.call(host, ...args) });
  } catch (error) {
    send({
      kind: 'error',
      callId,
      error: error instanceof Error ? error : new Error(String(error)),
    });
  }
}
