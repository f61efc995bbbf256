/** Serves the test's calls in the worker thread. */
import { parentPort } from 'node:worker_threads';
import type { Call, Reply } from './protocol';
import { ServerHost } from './server-host';

function send(reply: Reply): void {
  parentPort?.postMessage(reply);
}

const host = new ServerHost((serverId, line) => send({ kind: 'log', serverId, line }));

async function serve({ callId, method, args }: Call): Promise<void> {
  try {
    const run = host[method].bind(host) as (...all: readonly unknown[]) => Promise<unknown>;
    send({ kind: 'result', callId, value: await run(...args) });
  } catch (error) {
    send({
      kind: 'error',
      callId,
      error: error instanceof Error ? error : new Error(String(error)),
    });
  }
}

parentPort?.on('message', (message: Call | 'exit') => {
  // This ends only the thread. Unlike `terminate`, it lets the code cache be written.
  if (message === 'exit') process.exit();
  void serve(message);
});
