/** `keelson down`: stops the `keelson up` that runs on a data directory. */
import { stopCluster } from '../../../supervisor/stop-cluster';
import { print } from '../../output/print';

/** Stops the cluster. One that is not running is no error. */
export async function runDown(dataDir: string): Promise<void> {
  print((await stopCluster(dataDir)) ? 'stopped' : 'not running');
}
