/** Pod rules, Node failures and logs from the command line, on a durable cluster that restarts. */
import t from 'tap';
import { startCluster } from '../../../testing';
import { runKeelson } from '../../../testing/faults/command';
import { ProcessCluster } from '../../launch/process-cluster';

const FLAGS = ['--replicas=1', '--apiservers=2', '--workloads', '--enable-faults'];
const WAITING = '--for=jsonpath={.status.containerStatuses[0].state.waiting.reason}';

void t.test('rules reach the elected API server, and outlive a restart', async (t) => {
  const cluster = await ProcessCluster.start(FLAGS);
  t.teardown(() => cluster.destroy());
  const keelson = (...args: string[]) => runKeelson([...args, '--data-dir', cluster.dataDir]);
  const kubectl = (line: string) => cluster.kubectl().ok(line.split(' '));
  const contexts = (await kubectl('config get-contexts -o name'))
    .split('\n')
    .filter((name) => /\d$/.test(name));
  t.equal(contexts.length, 2);

  for (const [i, context] of contexts.entries()) {
    const options = ['--image', `app-${i}`, '--exit-code=2', '--logs', `panic\nin ${i}`];
    await keelson('pod-rule', 'add', 'crash', ...options, '--context', context);
    await kubectl(`run app-${i} --image=app-${i}:1`);
    await kubectl(`wait pod/app-${i} ${WAITING}=CrashLoopBackOff`);
    t.equal(await kubectl(`logs app-${i} --previous --tail=1`), `in ${i}\n`);
  }
  t.match(
    await keelson('pod-rule', 'list'),
    /2 +crash +image=app-1 +exitCode=2 logs="panic\\nin 1"/,
  );
  await t.rejects(keelson('pod-rule', 'add', 'manual', '--ms=1'), /unknown manual option "ms"/);
  await kubectl('run web --image=web');
  await kubectl('wait pod/web --for=condition=Ready');
  for (const line of ['exec web -- true', 'attach web', 'port-forward web :80']) {
    await t.rejects(kubectl(line), /is not supported: .* no containers/, line);
  }
  const web = await kubectl('get pod web -o json');

  await cluster.stop();
  await cluster.up([...FLAGS, '--nodes=4']);
  await kubectl('run later --image=app-0');
  await kubectl(`wait pod/later ${WAITING}=CrashLoopBackOff`);
  t.equal(await kubectl('get pod web -o json'), web, 'a running Pod is not touched');
  t.equal(await keelson('pod-rule', 'clear'), 'Removed 2 rules.\n');
  await kubectl('wait pods --all --for=condition=Ready');

  const node = await kubectl('get pod web -o jsonpath={.spec.nodeName}');
  await keelson('node', 'fail', node);
  await kubectl('wait pod/web --for=condition=Ready=False');
  t.match(await kubectl(`get node ${node}`), 'NotReady');
  await keelson('node', 'recover', node);
  await kubectl('wait pod/web --for=condition=Ready');

  await cluster.stop();
  await cluster.up([...FLAGS, '--nodes=0']);
  await kubectl('wait nodes,pods --all --for=delete');
  t.equal(await kubectl('get nodes,pods -o name'), '');
});

void t.test('with several API servers, the kit offers Pod rules but no faults', async (t) => {
  const k = await startCluster({ replicas: 1, apiservers: 2, workloads: true, enableFaults: true });
  t.teardown(() => k.stop());
  await k.pods.add({ action: 'manual' });
  t.match(await k.pods.list(), [{ spec: { action: 'manual' } }]);
  await t.rejects(k.faults.add({ action: 'hold' }), /requires a single API server/);
});
