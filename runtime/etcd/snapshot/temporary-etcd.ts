/**
 * A private etcd on a copy of a snapshot. It accepts only a throwaway client certificate, which
 * keeps other local users out. That certificate's CN is `root`, so a snapshot with authentication
 * enabled needs no password.
 */
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { CommandError } from '../../../base/failure';
import { createAuthority, issueCertificate, RealClock, systemRandom } from '../../../base/node';
import { nullLogger } from '../../../base/ports/logger';
import type { RestoredEtcd } from '../../../store/backup/etcd-state';
import { isStoreError } from '../../../store/errors';
import { LOOPBACK } from '../../cluster/options';
import { freeAddress } from '../../data-dir/data-directory';
import { openEtcd } from '../client';
import { withGuardedDirectory } from './guarded';
import { findSnapshotTool, programFailure, runProgram, startProgram } from './programs';

/** A socket file in the working directory; etcd wants its name to look like host:port. */
const PEER_URL = 'unix://localhost:2380';
const MEMBER_FLAGS = [
  '--name=restore',
  '--data-dir=data',
  `--initial-cluster=restore=${PEER_URL}`,
  `--initial-advertise-peer-urls=${PEER_URL}`,
];
/** etcd indexes every revision before it serves. */
const START_TIMEOUT_MS = 10 * 60_000;
const STARTING = /^(RAFT_|STORE_(UNREACHABLE|TIMEOUT|CONNECTION_LOST))/;

/** Runs `use` against the snapshot at `path`, then removes the etcd and its data. */
export function withTemporaryEtcd<T>(
  path: string,
  use: (etcd: RestoredEtcd) => Promise<T>,
): Promise<T> {
  return withGuardedDirectory(async (directory) => {
    const lastRecordRevision = await restoreData(resolve(path), directory);
    const clock = new RealClock();
    const { random } = systemRandom();
    const tls = await writeCertificates(directory, clock.wallMs());
    const url = `https://${await freeAddress(LOOPBACK, random, new Set())}`;
    const kv = openEtcd({ etcdServers: [url], ...tls }, { clock, random, logger: nullLogger });
    const startMs = clock.monotonicMs();
    const etcd = { kv, lastRecordRevision, uptimeMs: () => clock.monotonicMs() - startMs };
    const program = startProgram(serverCommand(url), directory);
    const crashed = program.exited.then((result) => {
      throw programFailure('etcd', result);
    });
    try {
      return await Promise.race([crashed, waitUntilServing(etcd).then(() => use(etcd))]);
    } finally {
      kv.close();
      await program.kill();
    }
  });
}

/** Creates etcd's data directory, and returns the revision of the snapshot's last record. */
async function restoreData(path: string, directory: string): Promise<number> {
  const tool = await findSnapshotTool(directory);
  await runProgram([tool, 'snapshot', 'restore', path, ...MEMBER_FLAGS], directory);
  const command = [tool, 'snapshot', 'status', 'data/member/snap/db', '--write-out=json'];
  const status = await runProgram(command, directory);
  const revision = Number(/"revision":(\d+)/.exec(status)?.[1]);
  if (Number.isSafeInteger(revision)) return revision;
  throw new CommandError(`${tool} snapshot status printed no usable revision: ${status}`);
}

function serverCommand(url: string): readonly string[] {
  return [
    'etcd',
    ...MEMBER_FLAGS,
    `--listen-peer-urls=${PEER_URL}`,
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    '--client-cert-auth',
    '--trusted-ca-file=ca.crt',
    '--cert-file=root.crt',
    '--key-file=root.key',
    '--logger=zap',
    '--log-level=error',
  ];
}

async function writeCertificates(
  directory: string,
  nowMs: number,
): Promise<Record<'etcdCafile' | 'etcdCertfile' | 'etcdKeyfile', string>> {
  const ca = await createAuthority({ commonName: 'keelson restore', validDays: 1, nowMs });
  const root = await issueCertificate(ca, {
    commonName: 'root',
    organizations: [],
    dnsNames: [],
    ipAddresses: [LOOPBACK],
    usages: ['server', 'client'],
    validDays: 1,
    nowMs,
  });
  const write = (name: string, pem: string): string => {
    const file = join(directory, name);
    writeFileSync(file, pem, { mode: 0o600 });
    return file;
  };
  return {
    etcdCafile: write('ca.crt', ca.certificate),
    etcdCertfile: write('root.crt', root.certificate),
    etcdKeyfile: write('root.key', root.key),
  };
}

/** Each attempt retries by itself for several seconds. */
async function waitUntilServing({ kv, uptimeMs }: RestoredEtcd): Promise<void> {
  for (;;) {
    try {
      await kv.currentRevision();
      return;
    } catch (error) {
      const isStarting = isStoreError(error) && STARTING.test(error.code);
      if (!isStarting || uptimeMs() > START_TIMEOUT_MS) throw error;
    }
  }
}
