/** The worker thread's side of a `CallThread`. */
import { parentPort } from 'node:worker_threads';
import { serveCall } from './calls';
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
    void serveCall(host, message, send);
  });
}
