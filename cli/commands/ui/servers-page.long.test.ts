/** The page in Chromium, through `keelson ui`, on several API servers and on several machines. */
import t from 'tap';
import { freePorts } from '../../../base/test-support/free-ports';
import { keelson, ProcessCluster } from '../../../cluster-test/launch/process-cluster';
import { missingChromium, sees, visit } from '../../../cluster-test/end-to-end/browser/chromium';
import { startMachines } from './test-support/machines';
import { openUi } from './test-support/open-ui';

t.test('keelson up with no, one and two API servers', { skip: missingChromium }, async (t) => {
  const cluster = await ProcessCluster.start(['--replicas', '1', '--apiservers', '0']);
  t.teardown(() => cluster.destroy());
  const alone = await openUi(t, '--data-dir', cluster.dataDir);
  await alone.shows('tr', 'replica-1leader');
  await alone.stop();
  const restart = async (count: string) => {
    await cluster.stop();
    await cluster.up(['--replicas', '1', '--apiservers', count, '--port', String(port)]);
  };
  const [port] = await freePorts(1);
  const kubectl = (server: number, line: string) =>
    cluster.kubectl().ok([`--context=keelson-apiserver-${server}`, ...line.split(' ')]);

  t.comment('an open page finds the second server, and shows each request once');
  await restart('1');
  const { page, shows, stop } = await openUi(t, '--data-dir', cluster.dataDir);
  await visit(page, '#/requests?search=configmaps+create');
  await cluster.kubectl().ok(['create', 'cm', 'old']);
  await shows('tbody', '201');
  await restart('2');
  const selector = page.getByLabel('API server');
  await sees(t, selector);
  await kubectl(1, 'create cm one --as=ann --as-group=system:masters');
  await shows('tbody', 'ann');
  t.equal(await page.locator('tbody').count(), 1);

  t.comment('a history has the same authors through either server');
  await visit(page, '#/changes?resource=cm');
  await kubectl(2, 'label cm one a=b --as=bob --as-group=system:masters');
  await kubectl(1, 'delete cm one --as=cy --as-group=system:masters');
  await shows('.feed', /deleted.* as cy.*modified.* as bob.*added.* as ann/);
  await visit(page, '#/objects?resource=cm&name=one');
  await shows('.revisions', /deleted.* as cy.*modified.* as bob.*added.* as ann/);
  const history = async (server: number) => {
    const where = ['--data-dir', cluster.dataDir, `--context=keelson-apiserver-${server}`];
    return (await keelson(['history', 'cm/one', ...where])).stdout;
  };
  const [first, second] = await Promise.all([1, 2].map(history));
  t.match(first, /as ann at .*as bob at .*as cy at /s);
  t.equal(second, first);

  t.comment('a link to a server that is gone shows the first');
  await visit(page, '#/requests?server=keelson-apiserver-3&search=delete');
  await shows('tbody', 'cy');
  await stop();
});

const onLinux = missingChromium || (process.platform !== 'linux' && 'needs 127.0.0.0/8');

t.test('several machines with TLS and users', { skip: onLinux }, async (t) => {
  const { admin, bundleOf, machines, kubectl } = await startMachines(t);
  await kubectl.ok(['create', 'cm', 'hello']);
  const { shows, click, submit, stop } = await openUi(t, '--data-dir', admin);
  await shows('.change', /default\/hello by kubectl.* as kubernetes-admin/);
  await click('Cluster');
  for (const name of 'abc') await shows('tr', new RegExp(`^${name}(leader|follower)`));
  await click('Load');
  await shows('[data-label=User]', 'keelson store client (apiserver)');
  await submit('space', 'prefix', '/registry/configmaps/default/');
  await click('/registry/configmaps/default/hello');
  await shows('tbody', /added.*Reveal value$/);

  t.comment("a machine's certificate does not widen what a user may see");
  await t.rejects(openUi(t, '--data-dir', bundleOf('b'), '--user', 'eve:wrong'), /Check --user/);
  const eve = await openUi(t, '--data-dir', bundleOf('b'), '--user', 'eve:apple');
  await eve.submit('keys', 'key', '/registry/configmaps/default/hello');
  await eve.shows('[role=alert]', /permission denied/i);
  await machines[2]!.kill('SIGTERM');
  await eve.shows('header', '1 member down');
  await eve.submit('keys', 'key', '/group/key');
  await eve.click('Reveal value');
  await eve.shows('.code', 'shared');
  await eve.stop();
  await shows('header', '1 member down');
  await stop();
});
