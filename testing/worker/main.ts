/** Serves the test's calls in the worker thread. */
import { send, serveCalls } from '../../base/node/thread/serve-calls';
import { ServerHost } from './server-host';

// The thread's own exit code. No code cache is kept of a thread in which no server started.
process.exitCode = 1;

serveCalls(
  new ServerHost({
    log: (serverId, line) => send({ kind: 'log', serverId, line }),
    started: () => (process.exitCode = 0),
  }),
);
