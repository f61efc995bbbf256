/** Serves the test's calls in the worker thread. */
import { send, serveCalls } from '../thread/serve-calls';
import { ServerHost } from './server-host';

serveCalls(new ServerHost((serverId, line) => send({ kind: 'log', serverId, line })));
