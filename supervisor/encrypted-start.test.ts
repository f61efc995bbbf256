/** What a durable cluster remembers of its encryption, across starts of an API server. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { RealClock, systemRandom } from '../base/node';
import { nullLogger } from '../base/ports/logger';
import { startApiServer } from '../runtime/apiserver/start-apiserver';
import { startReplica } from '../runtime/replica/start-replica';
import type { ClusterOptions } from '../setup/settings/cluster-options';
import { prepareCluster } from './start-cluster';

const context = { clock: new RealClock(), random: systemRandom().random, logger: nullLogger };

t.test('a cluster that encrypts does not start without its configuration', async (t) => {
  const options: ClusterOptions = {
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
  const { dataDir } = options;
  await (await prepareCluster(options)).close();
  const replica = await startReplica({ dataDir, name: 'replica-1', profile: 'up' }, context);
  const own = { name: 'api', serviceAccountIssuer: 'https://test', listen: '127.0.0.1:0' };
  const run = async (more = {}) =>
    (await startApiServer({ ...options, ...own, cache: true, ...more }, context)).close();
  const key = { aesgcm: { keys: [{ name: 'k', secret: Buffer.alloc(32).toString('base64') }] } };
  const encrypting = (name: string, ...providers: object[]) => {
    const encryptionProviderConfig = join(dataDir, 'keys.json');
    const resources = [{ resources: [name], providers }];
    const config = { apiVersion: 'v1', kind: 'EncryptionConfig', resources };
    writeFileSync(encryptionProviderConfig, JSON.stringify(config));
    return { encryptionProviderConfig };
  };
  try {
    await run(encrypting('widgets.example.com', key));
    await t.rejects(run(), /encrypts widgets.example.com, which would now be stored in plain/);
    await t.rejects(run({ allowUndecodable: true }), /would now be stored in plain/);
    await run(encrypting('widgets.example.com', { identity: {} }, key));
    await t.rejects(run(encrypting('namespaces', key)), /Cannot decode/);
    await t.resolves(run(), 'it is turned off, and a failed start has recorded nothing');
  } finally {
    await replica.close();
  }
});
