/** Calls the hub of a running cluster, from any process or thread of its machine. */
import { stat } from 'node:fs/promises';
import { CommandError } from '../../base/failure';
import { systemCode } from '../../base/node/errors';
import { Caller } from '../../base/node/thread/calls';
import type { Call, Outcome } from '../../base/node/thread/messages';
import type { CallHub } from '../../store/faults/hub/calls';
import { dialHub, messagesOn } from './socket';

/** Nothing listens in the data directory. */
export class NoHubError extends CommandError {
  constructor(dataDir: string) {
    super(
      `No cluster in ${dataDir} allows faults of the store. Start it with \`keelson up ` +
        '--enable-faults`, or with startCluster({ enableFaults: true }).',
    );
  }
}

/** Each call has a connection of its own, and sets no timer, since a test may have faked them. */
export function hubIn(dataDir: string): CallHub {
  return async (name, args) => {
    if ((await stat(dataDir, { throwIfNoEntry: false })) === undefined)
      throw new NoHubError(dataDir);
    using cleanup = new DisposableStack();
    const socket = cleanup.adopt(dialHub(dataDir), (it) => it.destroy());
    const caller = new Caller<{ call: CallHub }>((call) => pipe.send(call));
    const pipe = messagesOn<Call, Outcome>(socket, (outcome) => caller.settle(outcome));
    socket.on('error', (error) => {
      const isAbsent = ['ENOENT', 'ECONNREFUSED'].includes(systemCode(error) ?? '');
      caller.fail(isAbsent ? new NoHubError(dataDir) : error);
    });
    socket.on('close', () => caller.fail(new Error('The cluster has stopped')));
    // The hub's own error keeps its class, such as `TypeError`.
    return await caller.call('call', name, args).catch((error: unknown) => {
      throw (error as Error).cause;
    });
  };
}
