/** The ports of `keelson up` stay, unless another program has taken them. */
import { once } from 'node:events';
import { cpSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { dataPaths, requireClusterFile } from '../setup/data-dir/data-directory';
import { KeptPorts } from './kept-ports';
import { LOCAL_DEFAULTS, type ClusterOptions } from '../setup/settings/cluster-options';
import { prepareCluster } from './start-cluster';

async function open(t: Test) {
  const root = t.testdir();
  const options = { ...LOCAL_DEFAULTS, dataDir: join(root, 'a'), replicas: 1 };
  await (await prepareCluster(options)).close();
  const lines: string[] = [];
  const reserve = async (flags: Partial<ClusterOptions> = {}) => {
    const log = (line: string) => lines.push(line);
    const ports = new KeptPorts(dataPaths(options.dataDir), { ...options, ...flags }, log);
    await ports.reserve([{ name: 'replica-1' }]);
    await ports.release();
    return ports;
  };
  return { root, options, lines, reserve };
}

t.test('--port is the address of the API for any number of servers', async (t) => {
  const { reserve } = await open(t);
  t.equal((await reserve({ port: 7000 })).apiServer('apiserver-1'), '127.0.0.1:7000');
  const two = await reserve({ port: 7000, apiservers: 2 });
  t.equal(two.front.port, 7000);
  t.equal(two.apiServer('apiserver-1'), '127.0.0.1:7001');
  t.equal(two.apiServer('apiserver-2'), '127.0.0.1:7002');
});

t.test('a chosen port stays, and one that is taken moves alone', async (t) => {
  const { lines, reserve } = await open(t);
  const one = await reserve();
  const two = await reserve({ apiservers: 2 });
  t.equal(`127.0.0.1:${two.front.port}`, one.apiServer('apiserver-1'));
  t.equal(two.metrics('replica-1'), one.metrics('replica-1'));
  t.strictSame(lines, []);

  const other = createServer().listen(two.front.port, '127.0.0.1');
  await once(other, 'listening');
  const moved = await reserve({ apiservers: 2 });
  await once(other.close(), 'close');
  t.strictSame(lines, [`port ${two.front.port} is in use, so api moves to ${moved.front.port}`]);
  t.equal(moved.apiServer('apiserver-2'), two.apiServer('apiserver-2'));
  t.equal((await reserve({ apiservers: 2 })).front.port, moved.front.port);

  const port = Number(one.metrics('replica-1').split(':')[1]);
  t.not((await reserve({ port })).metrics('replica-1'), one.metrics('replica-1'), 'for --port');
});

t.test("a copy does not take its original's ports", async (t) => {
  const { root, options } = await open(t);
  const dataDir = join(root, 'copy');
  cpSync(options.dataDir, dataDir, { recursive: true });
  await (await prepareCluster({ ...options, dataDir })).close();
  const portsOf = (directory: string) => requireClusterFile(dataPaths(directory)).ports;
  t.strictSame(Object.keys(portsOf(dataDir) ?? {}), ['api', 'replica-1/metrics']);
  t.strictNotSame(portsOf(dataDir), portsOf(options.dataDir));
});

t.test('another --replicas names the commands that change the members', async (t) => {
  const { options } = await open(t);
  await t.rejects(prepareCluster({ ...options, replicas: 3 }), /member add NAME.*member promote/);
  await t.resolves((await prepareCluster({ ...options, replicas: 1 })).close(), 'the same number');
});
