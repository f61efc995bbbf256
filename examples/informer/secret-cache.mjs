// An informer on the Secrets of the default namespace.
import { EventEmitter, once } from 'node:events';
import { CoreV1Api, KubeConfig, makeInformer } from '@kubernetes/client-node';

export const SECRETS = '/api/v1/namespaces/default/secrets';
const RESTART_MS = 100;

export async function startSecretCache(kubeconfig) {
  const config = new KubeConfig();
  config.loadFromString(kubeconfig);
  const core = config.makeApiClient(CoreV1Api);
  const list = () => core.listNamespacedSecret({ namespace: 'default' });
  const informer = makeInformer(config, SECRETS, list);

  const changes = new EventEmitter();
  informer.on('change', () => changes.emit('change'));

  // The library lists again after a 410 by itself, but stops after any other error.
  let restartTimer;
  const restart = () => {
    restartTimer = setTimeout(() => informer.start(), RESTART_MS);
  };
  informer.on('error', restart);
  await informer.start();

  const names = () => informer.list().map(({ metadata }) => metadata.name);
  return {
    names,
    async waitUntilItHas(name) {
      while (!names().includes(name)) await once(changes, 'change');
    },
    async stop() {
      informer.off('error', restart);
      clearTimeout(restartTimer);
      await informer.stop();
    },
  };
}
