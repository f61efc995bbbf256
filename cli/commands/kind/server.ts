/** The background process that `kind create cluster` starts. */
import { watchFile } from 'node:fs';
import { describeFailure } from '../../../base/failure';
import { LOCAL_DEFAULTS } from '../../../setup/settings/cluster-options';
import { KindCluster } from '../../../testing/kind/cluster';
import { startKindServer } from '../../../testing/kind/start-server';
import { reportStart } from '../up/detach';
import { imagesLine } from '../up/images';
import { loggingContext } from '../up/memory';
import { onStopRequest } from '../up/stopping';

/** Serves until a signal stops it. */
export async function runServer(name: string): Promise<void> {
  const { context, flush } = loggingContext(LOCAL_DEFAULTS);
  const cluster = new KindCluster(name);
  let isReady = false;
  const stopRequested = new Promise<void>((resolve) => {
    onStopRequest({}, resolve, () => isReady);
    // Without its directory, nothing could delete it.
    watchFile(cluster.recordFile, { persistent: false }, (now, before) => {
      if (now.ino !== before.ino) resolve();
    });
  });
  try {
    const server = await startKindServer(cluster, context);
    for (const line of [imagesLine(server.images), ...server.notices])
      reportStart({ kind: 'line', line });
    isReady = true;
    reportStart({ kind: 'ready' });
    await Promise.race([stopRequested, server.ended]).finally(() => server.close());
  } catch (error) {
    reportStart({ kind: 'failed', message: describeFailure(error) });
    throw error;
  } finally {
    await flush();
  }
}
