/** The entry point of a cluster's worker thread. */
import { send, serveCalls } from '../../base/node/thread/serve-calls';
import { ClusterHost } from './cluster-host';

serveCalls(new ClusterHost((line) => send({ kind: 'log', serverId: 0, line })));
