/**
 * Goal: informers of @kubernetes/client-node converge to the stored state whatever ends their
 * watch: a killed API server, a resourceVersion that is too old (410), or a leader change (K85).
 * Method: one informer selects by label and one by field, among many other objects. After each
 * fault both must show a later change, and no deleted object.
 */
import t from 'tap';
import { eventually, ProcessCluster } from '../../launch/process-cluster';

t.setTimeout(180_000);

const PATH = '/api/v1/namespaces/default/configmaps';
type Client = typeof import('@kubernetes/client-node');

/** Starts a ConfigMap informer that restarts when its watch fails, as its users must arrange. */
async function startInformer(
  k8s: Client,
  kubeconfig: string,
  selector: { readonly labelSelector?: string; readonly fieldSelector?: string },
): Promise<{ readonly shown: () => readonly string[]; readonly stop: () => Promise<void> }> {
  const config = new k8s.KubeConfig();
  config.loadFromFile(kubeconfig);
  const api = config.makeApiClient(k8s.CoreV1Api);
  const informer = new k8s.ListWatch(
    PATH,
    new k8s.Watch(config),
    () => api.listNamespacedConfigMap({ namespace: 'default', ...selector }),
    false,
    selector.labelSelector,
    selector.fieldSelector,
  );
  let isStopped = false;
  let retry: NodeJS.Timeout | undefined;
  const startAgain = (): void => {
    if (!isStopped) retry = setTimeout(() => void informer.start().catch(startAgain), 100);
  };
  informer.on('error', startAgain);
  await informer.start();
  return {
    shown: () =>
      informer
        .list()
        .map(({ metadata, data }) => `${metadata?.name ?? ''} ${data?.['round'] ?? ''}`)
        .sort(),
    stop: async () => {
      isStopped = true;
      clearTimeout(retry);
      await informer.stop();
    },
  };
}

t.test('informers recover from a dead server, 410 and a new leader (K85, T9)', async (t) => {
  const cluster = await ProcessCluster.start();
  t.teardown(() => cluster.destroy());
  const k8s = await import('@kubernetes/client-node');
  const { kubeconfig } = cluster.upFile();
  const config = new k8s.KubeConfig();
  config.loadFromFile(kubeconfig);
  const api = config.makeApiClient(k8s.CoreV1Api);
  const write = async (name: string, round: string): Promise<string> => {
    const metadata = { name, labels: { app: name === 'other' ? 'other' : 'mine' } };
    const request = { namespace: 'default', body: { metadata, data: { round } } };
    const written = await eventually('the write is taken', () =>
      api
        .replaceNamespacedConfigMap({ name, ...request })
        .catch(() => api.createNamespacedConfigMap(request))
        .catch(() => undefined),
    );
    return written.metadata?.resourceVersion ?? '';
  };
  const first = await write('a', '0');
  await write('b', '0');
  const byLabel = await startInformer(k8s, kubeconfig, { labelSelector: 'app=mine' });
  t.teardown(() => byLabel.stop());
  const byField = await startInformer(k8s, kubeconfig, { fieldSelector: 'metadata.name=a' });
  t.teardown(() => byField.stop());

  const showsRound = async (round: string): Promise<void> => {
    await write('a', round);
    const isShown = (): boolean =>
      byLabel.shown().includes(`a ${round}`) && byField.shown().includes(`a ${round}`);
    await eventually(`both show round ${round}`, () => isShown() || undefined, 60_000);
    t.same(byField.shown(), [`a ${round}`]);
  };

  await t.test('the API server is killed, and their resourceVersion expires', async (t) => {
    let last = first;
    for (let i = 0; i < 20; i++) last = await write('other', String(i));
    // Or the new server would load the history from the store.
    t.match(await cluster.kv('compact', last), { exitCode: 0 });
    const server = cluster.upFile().processes.find(({ role }) => role === 'apiserver');
    process.kill(server?.pid ?? 0, 'SIGKILL');
    await showsRound('1');
    const watch = `${PATH}?watch=true&resourceVersion=${first}`;
    t.match(await cluster.kubectl().ok(['get', '--raw', watch]), /"type":"ERROR".*"code":410/);
    t.same(byLabel.shown(), ['a 1', 'b 0']);
  });

  await t.test(
    'an object deleted while the watch was down disappears from the informers',
    async (t) => {
      const leader = await cluster.leader();
      process.kill(leader.pid, 'SIGKILL');
      await eventually('b is deleted', () =>
        api.deleteNamespacedConfigMap({ name: 'b', namespace: 'default' }).then(
          () => true,
          (error: unknown) =>
            (error instanceof k8s.ApiException && error.code === 404) || undefined,
        ),
      );
      await showsRound('2');
      await eventually('it is gone', () => byLabel.shown().length === 1 || undefined);
      t.same(byLabel.shown(), ['a 2']);
    },
  );
});
