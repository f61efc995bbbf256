/** Members in this process on real ports, with certificates from CAs of the test's own. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { credentials } from '@grpc/grpc-js';
import type { Test } from 'tap';
import { reserveAddress } from '../../../base/test-support/free-ports';
import {
  createAuthority,
  issueCertificate,
  RealClock,
  systemRandom,
  type CertificateRequest,
} from '../../../base/node';
import { nullLogger, type Logger } from '../../../base/ports/logger';
import { EtcdCaller } from '../../../store/test-support/etcd-member';
import type { NamedMember } from '../../../setup/settings/options';
import { startReplica, type RunningReplica, type StartReplicaOptions } from '../start-replica';

/** The cluster ID that these members share. */
export const CLUSTER_ID = '0123456789abcdef';

/** Paths of PEM files. */
export interface Files {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/** Issues a certificate, by default for 127.0.0.1 and both usages. */
export type Issue = (commonName: string, changes?: Partial<CertificateRequest>) => Promise<Files>;

/** Creates a CA whose files go into `directory`. */
export async function newAuthority(directory: string, name: string): Promise<Issue> {
  const validity = { nowMs: Date.now(), validDays: 365 };
  const authority = await createAuthority({ commonName: name, ...validity });
  const ca = join(directory, `${name}.crt`);
  writeFileSync(ca, authority.certificate);
  let count = 0;
  return async (commonName, changes = {}) => {
    const path = join(directory, `${name}-${count++}`);
    const names = { commonName, organizations: [], dnsNames: [], ipAddresses: ['127.0.0.1'] };
    const request = { ...names, usages: ['server', 'client'] as const, ...validity, ...changes };
    const { certificate, key } = await issueCertificate(authority, request);
    writeFileSync(`${path}.crt`, certificate);
    writeFileSync(`${path}.key`, key);
    return { ca, cert: `${path}.crt`, key: `${path}.key` };
  };
}

/** Members named m0, m1 and so on, at free addresses. */
export async function planMembers(count: number): Promise<readonly NamedMember[]> {
  const addresses = await Promise.all(Array.from({ length: count }, reserveAddress));
  return addresses.map((address, index) => ({ name: `m${index}`, address }));
}

/** Starts a member below `dataDir`, and closes it at the test's teardown. */
export async function startMember(
  t: Test,
  options: Pick<StartReplicaOptions, 'name' | 'dataDir'> & Partial<StartReplicaOptions>,
  logger: Logger = nullLogger,
): Promise<RunningReplica> {
  const memberDir = join(options.dataDir, options.name);
  const member = await startReplica(
    { clusterId: CLUSTER_ID, profile: 'default', memberDir, ...options },
    { clock: new RealClock(), random: systemRandom().random, logger },
  );
  t.teardown(() => member.close());
  return member;
}

/** An etcd client, with TLS if there are `files`. */
export function etcdCaller(t: Test, address: string, files?: Partial<Files>): EtcdCaller {
  const [ca, key, cert] = [files?.ca, files?.key, files?.cert].map((path) =>
    path === undefined ? null : readFileSync(path),
  );
  // Node allows no IP address as the server name.
  const target = files ? address.replace('127.0.0.1', 'localhost') : address;
  const caller = new EtcdCaller(target, files && credentials.createSsl(ca, key, cert));
  t.teardown(() => caller.close());
  return caller;
}
