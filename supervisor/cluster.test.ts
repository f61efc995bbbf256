/** Starts replicas, API servers and clusters as a library, without the CLI in this process. */
import { X509Certificate } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { closeSync, cpSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { renameSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { seal } from '../base/encoding/sealed-json';
import { HINTS } from '../raft/identity/hints';
import { readRecordIn } from '../setup/data-dir/member-file';
import { get1 } from '../apiserver/test-support/tls-client';
import { utf8 } from '../base/encoding/bytes';
import { lockName, RealClock, systemRandom } from '../base/node';
import { tryLockFile } from '../base/node/disk/file-lock';
import { nullLogger } from '../base/ports/logger';
import { storeError, type Revision } from '../store';
import { createKvClient } from '../store/wire';
import { renewCertificates } from '../admin/certificates';
import { clusterStatus } from '../admin/status';
import { startApiServer } from '../runtime/apiserver/start-apiserver';
import type { ClusterOptions } from '../setup/settings/cluster-options';
import { prepareCluster, startCluster } from './start-cluster';
import { foreignReplicaAt } from '../setup/data-dir/copies';
import {
  dataPaths,
  isChosenPort,
  requireClusterFile,
  writeClusterFile,
} from '../setup/data-dir/data-directory';
import { checkEtcdAccess } from '../setup/connect/check-etcd-access';
import { initCluster } from '../setup/machines/init';
import { pkiPaths, readPem } from '../setup/pki/pki';
import { startReplica } from '../runtime/replica/start-replica';
import { openStoreAccess } from '../setup/connect/store-access';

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

function get(url: string, dataDir: string, path: string): ReturnType<typeof get1> {
  const authority = readPem(pkiPaths(dataPaths(dataDir).pki).apiAuthority.certificate);
  return get1({ port: Number(new URL(url).port), authority }, { path });
}

async function readyz(url: string, dataDir: string): Promise<number | undefined> {
  return (await get(url, dataDir, '/readyz')).status;
}

t.test('a cluster starts after a failed start, and close leaves no process', async (t) => {
  const options = { ...clusterOptions(t), tlsSan: ['api.test'] };
  await t.rejects(startCluster(options, { nodeArgs: ['-e', 'process.exit(3)'] }), /exit code 3/);
  const cluster = await startCluster(options);
  t.equal(await readyz(cluster.api!.url, options.dataDir), 200);
  const port = Number(new URL(cluster.api!.url).port);
  await t.test('while an API server restarts, its port 0 is given to no other', async (t) => {
    t.ok(isChosenPort(port), 'not by the system');
    t.equal(await lockName(`keelson-port-${port}`), undefined, 'nor by another supervisor');
  });
  await t.test('an API server has the process metrics', async (t) => {
    const { admin, apiAuthority } = pkiPaths(dataPaths(options.dataDir).pki);
    const pair = { certificate: readPem(admin.certificate), key: readPem(admin.key) };
    const target = { port, authority: readPem(apiAuthority.certificate) };
    const { text } = await get1(target, { path: '/metrics', pair });
    for (const name of ['cpu_seconds_total', 'resident_memory_bytes', 'open_fds', 'max_fds']) {
      t.ok(Number(new RegExp(`^process_${name} (.*)`, 'm').exec(text)?.[1]) > 0, name);
    }
  });
  await t.test('a renewal keeps the names and updates the kubeconfig', async (t) => {
    const { apiServer, admin } = pkiPaths(dataPaths(options.dataDir).pki);
    const serving = () => new X509Certificate(readPem(apiServer.certificate));
    const before = serving();
    await renewCertificates(options.dataDir, Date.now());
    t.not(serving().serialNumber, before.serialNumber);
    t.equal(serving().subjectAltName, before.subjectAltName);
    for (const file of [admin.certificate, admin.key]) {
      t.match(readPem(cluster.api!.kubeconfig), btoa(readPem(file)));
    }
  });
  await Promise.all([cluster.close(), cluster.close()]);
  t.equal(cluster.processes.length, 2);
  for (const { pid } of cluster.processes) t.throws(() => process.kill(pid, 0), /ESRCH/);
});

t.test('periodic certificate checks renew in time, and leak no listener or timer', async (t) => {
  const checks = new Set<() => void>();
  const events = new EventEmitter();
  let aheadMs = 0;
  const clock = {
    monotonicMs: () => performance.now(),
    wallMs: () => Date.now() + aheadMs,
    after: (ms: number, run: () => void) => {
      if (ms < 3_600_000) return context.clock.after(ms, run);
      checks.add(run);
      events.emit('scheduled');
      return () => checks.delete(run);
    },
  };
  const lines: string[] = [];
  const log = (line: string) => lines.push(line);
  const cluster = await startCluster({ ...clusterOptions(t), apiservers: 0 }, { clock, log });
  const listeners = t.capture(EventTarget.prototype, 'addEventListener');
  for (let month = 1; month <= 12; month++) {
    aheadMs += 30 * 86_400_000;
    const [check] = checks;
    checks.delete(check!);
    check!();
    await once(events, 'scheduled');
  }
  t.equal(listeners().length, 0);
  listeners.restore();
  await cluster.close();
  t.same(
    lines.filter((line) => line.includes('certificate')),
    ['certificates were renewed'],
  );
  t.equal(checks.size, 0);
});

t.test('a local cluster does not start on the files of several machines', async (t) => {
  const options = clusterOptions(t);
  await initCluster({ dataDir: options.dataDir, members: [{ name: 'a', address: 'localhost:1' }] });
  await t.rejects(prepareCluster(options), /Run each of its bundles with keelson serve/);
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
    startCluster({ ...options, auditPolicyFile, auditLogPath: options.dataDir }),
    /audit log .*: EISDIR/,
  );
  const ignored = readFileSync(join(options.dataDir, '.gitignore'), 'utf8');
  t.match(ignored, /^\/pki\n(\/.+\n)+\/replica-1\n$/, 'by name, since * would hide policy.yaml');
  const member = dataPaths(options.dataDir).member('replica-1');
  mkdirSync(member, { recursive: true });
  writeFileSync(join(member, 'member.json'), '{');
  const lines: string[] = [];
  const log = (line: string) => lines.push(line);
  await t.rejects(startCluster({ ...options, apiservers: 0 }, { log }), /member.json is corrupt/);
  t.match(lines.join(), /failed to start/);
  t.notMatch(lines.join(), /retrying/);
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

/** A prepared directory `a`, with helpers that take the names of its siblings. */
async function siblings(t: Test, replicas: number) {
  const options = { ...clusterOptions(t), replicas, apiservers: 0 };
  const at = (name: string) => ({ ...options, dataDir: join(options.dataDir, name) });
  const prepare = async (name: string) => (await prepareCluster(at(name))).close();
  await prepare('a');
  return {
    at,
    prepare,
    copy: (from: string, to: string) =>
      cpSync(at(from).dataDir, at(to).dataDir, { recursive: true }),
    addresses: (name: string) => [...openStoreAccess(at(name)).endpoints].sort(),
  };
}

t.test('a replica that is an old copy, or gone, stops before it meets a peer', async (t) => {
  const { at } = await siblings(t, 3);
  const cluster = await startCluster(at('a'));
  const kv = createKvClient({ ...context, ...openStoreAccess(at('a')) });
  await kv.optimisticPut(utf8('key'), utf8(''), 0 as Revision);
  kv.close();
  await cluster.close();
  const paths = dataPaths(at('a').dataDir);
  const { members } = requireClusterFile(paths);
  const runsOf = (name: string) => readRecordIn(paths.member(name), HINTS).peerRuns ?? [];
  const witness = members.find(({ name }) => runsOf(name).length > 0)!.name;
  const peerRuns = runsOf(witness).map((run) => ({ ...run, term: 99 }));
  const { name } = members.find(({ memberId }) => memberId === peerRuns[0]!.memberId)!;
  const start = () => startReplica({ ...at('a'), name, profile: 'up', existing: true }, context);
  await (await start()).close();
  writeFileSync(join(paths.member(witness), HINTS.file), seal({ peerRuns }));
  await t.rejects(start(), new RegExp(`old copy.* reached term 99.* restore \\S+${witness} `));
  renameSync(paths.member(name), join(paths.root, 'aside'));
  await t.rejects(start(), /is missing.* member remove.* quorum.* snapshot restore/);
  t.notOk(existsSync(paths.member(name)), 'a directory that is moved back would end up inside');
});

t.test('a copy runs beside its original as an independent cluster', async (t) => {
  const { at, copy, addresses } = await siblings(t, 3);
  const start = async (name: string) => {
    const cluster = await startCluster(at(name));
    const kv = createKvClient({ ...context, ...openStoreAccess(at(name)) });
    const close = () => {
      kv.close();
      return cluster.close();
    };
    const create = (key: string) => kv.optimisticPut(utf8(key), utf8(name), 0 as Revision);
    return { kv, close, create };
  };
  const first = await start('a');
  await first.create('before');
  await first.close();
  const original = addresses('a');
  copy('a', 'b');
  t.throws(() => openStoreAccess(at('b')), /is a copy of/);

  const b = await start('b');
  const a = await start('a');
  t.same(addresses('a'), original);
  t.match(await b.create('before'), { succeeded: false }, 'the copy has the data');
  t.match(await b.create('after'), { succeeded: true });
  t.match(await a.create('after'), { succeeded: true }, 'and does not write to the original');
  const { members } = await b.kv.memberList();
  t.same(members.map(({ address }) => address).sort(), addresses('b'));
  const crossed = createKvClient({
    ...context,
    ...openStoreAccess(at('a')),
    endpoints: addresses('b'),
  });
  t.match(await crossed.endpointStatus(), [{ reachable: false, reason: /certificate/ }]);
  crossed.close();
  await Promise.all([a.close(), b.close()]);
});

t.test('a moved directory keeps its ports unless a copy of it is running', async (t) => {
  const { at, prepare, copy, addresses } = await siblings(t, 1);
  const original = addresses('a');
  const replicaAt = (name: string) =>
    startReplica({ ...at(name), name: 'replica-1', profile: 'up' }, context);
  await (await replicaAt('a')).close();
  copy('a', 'b');
  copy('a', 'c');
  renameSync(at('a').dataDir, at('moved').dataDir);

  const starting = await prepareCluster(at('moved'));
  await prepare('b');
  await starting.close();
  t.notSame(addresses('b'), original, 'beside a cluster that does not listen yet');

  const replica = await replicaAt('moved');
  const { responses } = await clusterStatus(at('c'));
  t.match(responses, [{ reachable: false, reason: /no replica is running in .*c\/replica-1/ }]);
  await prepare('c');
  await prepare('moved');
  await replica.close();
  t.notSame(addresses('c'), original, 'beside a replica without a supervisor');
  t.same(addresses('moved'), original);
});

t.test("a copy is a client's set-up, until it has run as a cluster of its own", async (t) => {
  const { at, prepare, copy } = await siblings(t, 1);
  const replicaAt = (name: string) =>
    startReplica({ ...at(name), name: 'replica-1', profile: 'up' }, context);
  const first = await replicaAt('a');
  copy('a', 'copied-while-running');
  await first.close();
  copy('a', 'started-since');
  copy('a', 'stopped');
  renameSync(at('a').dataDir, at('moved').dataDir);
  await prepare('started-since');
  const replica = await replicaAt('moved');
  const { responses } = await clusterStatus(at('started-since'));
  t.match(responses, [{ reachable: false, reason: /no replica is running in/ }]);
  for (const name of ['moved', 'copied-while-running']) {
    t.match((await clusterStatus(at(name))).responses, [{ reachable: true }], name);
  }
  // As in a container that has the original's path, but not its files.
  copy('stopped', 'a');
  t.match((await clusterStatus(at('a'))).responses, [{ reachable: true }], 'at the same path');
  await replica.close();
});

t.test('a replica whose lock socket is out of reach is not taken for a copy', async (t) => {
  const paths = dataPaths(t.testdir({ r: { lock: 'process 1' } }));
  const member = { name: 'r', memberId: '1'.repeat(16), address: '127.0.0.1:1', hasStarted: true };
  const cluster = { clusterId: member.memberId, members: [member] };
  t.equal(await foreignReplicaAt(paths, cluster, member.address), undefined);
  const claimed = { ...cluster, directory: paths.root, inode: statSync(paths.root).ino };
  t.match(await foreignReplicaAt(paths, claimed, member.address), /no replica is running/);
  const lock = join(paths.member('r'), 'lock');
  t.equal(readFileSync(lock, 'utf8'), 'process 1', 'a client changes nothing');
  const fd = tryLockFile(lock);
  t.equal(await foreignReplicaAt(paths, claimed, member.address), undefined, 'in a container');
  closeSync(fd!);
});

t.test('replicas leave ports that others have taken, and keep their data', async (t) => {
  const { at, addresses } = await siblings(t, 3);
  const withStore = async <T>(use: (kv: ReturnType<typeof createKvClient>) => Promise<T>) => {
    const cluster = await startCluster(at('a'));
    const kv = createKvClient({ ...context, ...openStoreAccess(at('a')) });
    try {
      return await use(kv);
    } finally {
      kv.close();
      await cluster.close();
    }
  };
  await withStore((kv) => kv.optimisticPut(utf8('key'), utf8('1'), 0 as Revision));
  const [bound = '', reserved = '', kept = ''] = addresses('a');
  const program = createServer((socket) => socket.destroy());
  await once(program.listen(Number(bound.split(':')[1]), '127.0.0.1'), 'listening');
  t.teardown(() => program.close());
  // Another cluster has chosen the same port, and does not listen yet.
  const member = {
    name: 'r',
    memberId: '0'.repeat(15) + '1',
    address: reserved,
    hasStarted: false,
  };
  mkdirSync(at('b').dataDir);
  writeClusterFile(dataPaths(at('b').dataDir), { clusterId: member.memberId, members: [member] });
  const other = await prepareCluster({ ...at('b'), replicas: 1 });
  await withStore(async (kv) => {
    t.same(
      addresses('a').filter((each) => [bound, reserved, kept].includes(each)),
      [kept],
    );
    t.match(await kv.get(utf8('key')), { keyValue: { version: 1 } });
    const { members } = await kv.memberList();
    t.same(members.map(({ address }) => address).sort(), addresses('a'));
  });
  const port = Number(kept.split(':')[1]);
  await (await prepareCluster({ ...at('a'), apiservers: 1, port })).close();
  t.notOk(addresses('a').includes(kept), 'also the port of its own API server');
  await other.close();
});

t.test('idle watches get progress at the configured interval', async (t) => {
  const options = { ...clusterOptions(t), apiservers: 0, watchProgressNotifyInterval: 100 };
  const cluster = await startCluster(options);
  const kv = createKvClient({ ...context, ...openStoreAccess(options) });
  // At the default interval, ten would take 50 s.
  const signal = AbortSignal.timeout(30_000);
  let count = 0;
  for await (const batch of kv.watch({ start: Uint8Array.of(0), end: undefined }, { signal })) {
    if (batch.kind === 'progress' && ++count === 10) break;
  }
  kv.close();
  await cluster.close();
  t.equal(count, 10);
});
