// A small operator: it starts one Job for each Backup, and records the Job in the status.
import { setTimeout } from 'node:timers/promises';
import { BatchV1Api, CustomObjectsApi, KubeConfig, makeInformer } from '@kubernetes/client-node';

const BACKUPS = { group: 'example.com', version: 'v1', plural: 'backups' };
const RETRY_MS = 100;

/** Runs the operator with one of the functions in start-job.mjs. Returns its stop function. */
export async function startOperator(kubeconfig, startJob) {
  const config = new KubeConfig();
  config.loadFromString(kubeconfig);
  const batch = config.makeApiClient(BatchV1Api);
  const custom = config.makeApiClient(CustomObjectsApi);
  let isStopped = false;

  async function reconcile({ namespace, name }) {
    const backup = await custom.getNamespacedCustomObject({ ...BACKUPS, namespace, name });
    if (backup.status?.job) return;
    const body = { ...backup, status: { job: await startJob(batch, backup) } };
    await custom.replaceNamespacedCustomObjectStatus({ ...BACKUPS, namespace, name, body });
  }

  async function reconcileWithRetries(metadata) {
    while (!isStopped) {
      try {
        return await reconcile(metadata);
      } catch (error) {
        if (error.code === 404) return;
        await setTimeout(RETRY_MS);
      }
    }
  }

  let queue = Promise.resolve();
  const list = () => custom.listClusterCustomObject(BACKUPS);
  const informer = makeInformer(config, '/apis/example.com/v1/backups', list);
  informer.on('add', ({ metadata }) => {
    queue = queue.then(() => reconcileWithRetries(metadata));
  });
  // ../informer shows how to restart an informer instead.
  informer.on('error', (error) => {
    if (!isStopped) throw error;
  });
  await informer.start();

  return async () => {
    isStopped = true;
    await informer.stop();
    await queue;
  };
}
