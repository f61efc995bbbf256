/** The entry point of a cluster's worker thread. */
import { serveCalls } from '../../base/node/thread/serve-calls';
import { ClusterHost } from './cluster-host';

serveCalls(new ClusterHost());
