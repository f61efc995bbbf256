/** Starts replicas, API servers and clusters as a library, without the CLI in this process. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { RealClock, systemRandom } from '../base/node';
import { nullLogger } from '../base/ports/logger';
import { storeError } from '../store';
import { startApiServer } from './apiserver/start-apiserver';
import type { ClusterOptions } from './cluster/options';
import { prepareCluster, startCluster } from './cluster/start-cluster';
import { dataPaths, requireClusterFile } from './data-dir/data-directory';
import { checkEtcdAccess } from './etcd/check-access';
import { pkiPaths, readPem } from './pki/pki';
import { startReplica } from './replica/start-replica';

const context = { clock: new RealClock(), random: systemRandom().random, logger: nullLogger };

function clusterOptions(t: Test): ClusterOptions {
  return {
    dataDir: t.testdir(),
    replicas: 1,
    apiservers: 1,
    port: 0,
    bindAddress: '127.0.0.1',
    restart: false,
    logLevel: 'info',
    logFormat: 'human',
    authorizationMode: 'RBAC',
    anonymousAuth: true,
    auditLogMaxsize: 1,
    auditLogMaxbackup: 0,
  };
}

function readyz(url: string, dataDir: string): Promise<number | undefined> {
  const ca = readPem(pkiPaths(dataPaths(dataDir).pki).apiAuthority.certificate);
  return new Promise((resolve, reject) => {
    get(`${url}/readyz`, { ca, agent: false }, (response) =>
      resolve(response.resume().statusCode),
    ).on('error', reject);
  });
}

t.test('a cluster starts after a failed start, and close leaves no process', async (t) => {
  const options = clusterOptions(t);
  await t.rejects(startCluster(options, { nodeArgs: ['-e', 'process.exit(3)'] }), /exit code 3/);
  const cluster = await startCluster(options);
  t.equal(await readyz(cluster.api!.url, options.dataDir), 200);
  await Promise.all([cluster.close(), cluster.close()]);
  t.equal(cluster.processes.length, 2);
  for (const { pid } of cluster.processes) t.throws(() => process.kill(pid, 0), /ESRCH/);
});

t.test('close interrupts a cluster that is starting', async (t) => {
  const cluster = await prepareCluster(clusterOptions(t));
  const starting = cluster.start();
  await cluster.close();
  t.equal(await starting, undefined);
});

t.test('a replica and an API server run in process, also after a failed start', async (t) => {
  const options = clusterOptions(t);
  const { dataDir } = options;
  await (await prepareCluster(options)).close();
  const taken = requireClusterFile(dataPaths(dataDir)).members[0]!.address;

  const replicaOptions = { dataDir, name: 'replica-1', profile: 'up' } as const;
  await t.rejects(startReplica({ ...replicaOptions, metricsListen: taken }, context), /in use/);
  const replica = await startReplica(replicaOptions, context);

  const apiOptions = { ...options, name: 'api', serviceAccountIssuer: 'https://test', cache: true };
  await t.rejects(startApiServer({ ...apiOptions, listen: taken }, context), /in use/);
  const api = await startApiServer({ ...apiOptions, listen: '127.0.0.1:0' }, context);
  t.equal(await readyz(`https://${api.addresses[0]}`, dataDir), 200);

  await api.close();
  await replica.close();
  await t.resolves(Promise.all([api.ended, replica.ended]));
});

t.test('a configuration error ends the start although restarts are on', async (t) => {
  const options = { ...clusterOptions(t), restart: true };
  const missing = join(options.dataDir, 'missing', 'file');
  const auditPolicyFile = join(options.dataDir, 'policy.yaml');
  writeFileSync(
    auditPolicyFile,
    '{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: None}]}',
  );
  await t.rejects(startCluster({ ...options, kubeconfig: missing }), /kubeconfig .*file: ENOENT/);
  await t.rejects(
    startCluster({ ...options, auditPolicyFile, auditLogPath: missing }),
    /audit log .*file: ENOENT/,
  );
  const member = dataPaths(options.dataDir).member('replica-1');
  mkdirSync(member, { recursive: true });
  writeFileSync(join(member, 'member.json'), '{');
  await t.rejects(startCluster({ ...options, apiservers: 0 }), /member.json is corrupt/);
});

t.test('an etcd that is down is retried, one that rejects the client is not', async (t) => {
  const errors = [
    storeError('STORE_UNREACHABLE', 'ECONNREFUSED'),
    storeError('STORE_INVALID', 'user name is empty'),
    storeError('STORE_UNREACHABLE', 'unable to verify the first certificate'),
  ];
  const kv = { get: () => Promise.reject(errors.shift()!) };
  await t.rejects(checkEtcdAccess(kv, context.clock), /user name is empty. Check --etcd/);
  await t.rejects(checkEtcdAccess(kv, context.clock), /first certificate. Check --etcd/);
});
