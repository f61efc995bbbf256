/** An operator built on the informers of @kubernetes/client-node. */
import {
  ApiException,
  CustomObjectsApi,
  KubeConfig,
  makeInformer,
  type KubernetesListObject,
} from '@kubernetes/client-node';
import { GROUP, type Reconciled } from './definition';

const FINALIZER = `caches.${GROUP}/cleanup`;
const resource = { group: GROUP, version: 'v1', namespace: 'default', plural: 'caches' };

const config = new KubeConfig();
config.loadFromDefault();
const api = config.makeApiClient(CustomObjectsApi);

/** Does one reconcile step. The write is conditional on the observed resourceVersion. */
async function reconcile(cache: Reconciled): Promise<void> {
  const { metadata, status } = cache;
  const { name, generation, deletionTimestamp, finalizers = [] } = metadata;
  const request = { ...resource, name };
  const withFinalizers = (changed: readonly string[]): Promise<unknown> => {
    const body = { ...cache, metadata: { ...metadata, finalizers: changed } };
    return api.replaceNamespacedCustomObject({ ...request, body });
  };
  if (deletionTimestamp !== undefined) {
    if (!finalizers.includes(FINALIZER)) return;
    console.log(`cleaned up after ${name}`);
    await withFinalizers(finalizers.filter((each) => each !== FINALIZER));
  } else if (!finalizers.includes(FINALIZER)) {
    await withFinalizers([...finalizers, FINALIZER]);
  } else if (status?.observedGeneration !== generation) {
    const body = { ...cache, status: { observedGeneration: generation } };
    await api.replaceNamespacedCustomObjectStatus({ ...request, body });
  }
}

/**
 * A conflict needs no retry, because the newer state triggers its own event. Any other error ends
 * the program, which lists all objects again on restart.
 */
function onChange(cache: Reconciled): void {
  reconcile(cache).catch((error: unknown) => {
    if (!(error instanceof ApiException)) throw error;
    console.log(`error ${String(error.code)}`);
  });
}

const informer = makeInformer<Reconciled>(
  config,
  `/apis/${GROUP}/v1/namespaces/default/caches`,
  () => api.listNamespacedCustomObject(resource) as Promise<KubernetesListObject<Reconciled>>,
);
const start = (): void => void informer.start().catch(() => setTimeout(start, 500));
informer.on('add', onChange);
informer.on('update', onChange);
informer.on('error', () => setTimeout(start, 500));
start();
