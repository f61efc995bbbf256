/** `k.pods` and `k.nodes`, with reset and fork. */
import t from 'tap';
import { conditionOf, isPodReady, type Node, type Pod } from '../../apiserver/controllers';
import { startKeelson } from '..';

const WEB = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'web', namespace: 'default' },
  spec: { containers: [{ name: 'web', image: 'shop/web:2' }] },
};
const WAIT = { timeoutMs: 30_000 };

const isCrashing = (pod: Pod) =>
  pod.status.containerStatuses?.[0]?.state?.waiting?.reason === 'CrashLoopBackOff';

void t.test('rules and failed Nodes are part of the state that reset and fork copy', async (t) => {
  const k = await startKeelson({ workloads: true });
  t.teardown(() => k.stop());
  const rule = await k.pods.add({ action: 'crash', match: { image: 'shop/web' } });
  const saved = await k.snapshot();

  const fork = await k.fork();
  t.teardown(() => fork.stop());
  await rule.remove();
  await fork.waitFor(await fork.apply<Pod>(WEB), isCrashing, WAIT);
  await k.waitFor(await k.apply<Pod>(WEB), isPodReady, WAIT);

  const node = { resource: 'nodes', name: 'keelson-node-1' };
  await k.nodes.fail(node.name);
  await k.waitFor<Node>(node, (each) => conditionOf(each, 'Ready')?.status === 'Unknown', WAIT);
  await k.reset(saved);
  t.equal(conditionOf(await k.get<Node>(node), 'Ready')?.status, 'True');
  t.same(await k.pods.list(), [{ id: rule.id, spec: rule.spec }]);
  await k.waitFor(await k.apply<Pod>(WEB), isCrashing, WAIT);

  await k.reset();
  t.same(await k.pods.list(), []);
  t.not((await k.pods.add({ action: 'manual' })).id, rule.id);
  t.equal((await k.pods.clear()).length, 1);

  const labels = new Map([['app', 'web']]) as never;
  await t.rejects(k.pods.add({ action: 'crash', match: { labels } }), /match\.labels/);
  await t.rejects(
    k.pods.add({ action: 'crash', match: { name: /web/ as never } }),
    /"name" must be JSON data/,
  );
  await t.rejects(k.pods.add({ action: 'explode' } as never), /unknown action "explode"/);
  await t.rejects(k.pods.add({ action: 'crash', exitcode: 2 } as never), {
    name: 'TypeError',
    message: /^pods.add: .*exitcode/,
  });
  await t.rejects(k.nodes.fail(1 as never), /a Node's name/);
  const user = await k.addUser({ name: 'alice' });
  t.equal((await user.fetch('/keelson/v1/pod-rules')).status, 403);
});
