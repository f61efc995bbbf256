/** The entry point of a cluster's worker thread. */
import { serveCalls } from '../../runtime/thread/serve-calls';
import { ClusterHost } from './cluster-host';

serveCalls(new ClusterHost());
