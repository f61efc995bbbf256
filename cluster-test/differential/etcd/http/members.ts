/** Starts a member of etcd or of `keelson etcd`, with the same flags, in one of several states. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import { createAuthority, issueCertificate } from '../../../../base/node';
import { builtPath } from '../../../../base/node/package-info';
import { freePorts } from '../../../../base/test-support/free-ports';
import { waitFor } from '../../../fault-injection/harness/processes';
import { planEtcdCluster, startMember, type EtcdOptions } from '../../../launch/etcd-process';
import { Workspace } from '../../../launch/workspace';
import type { PortName } from './requests';
import type { Endpoint } from './send';

/** `tls` demands client certificates on every port. */
export const SETUPS = ['plain', 'tls', 'authentication', 'no leader'] as const;
export type Setup = (typeof SETUPS)[number];

/** A running member. */
export interface Member extends Readonly<Record<PortName, Endpoint>> {
  close(): Promise<void>;
}

/** How to run `keelson etcd`. */
export const KEELSON_ETCD: EtcdOptions = {
  command: process.execPath,
  leadingArgs: [builtPath('bin/keelson.ts'), 'etcd'],
};

/** Resolves when the member is in the state that `setup` names. */
export async function startIn(setup: Setup, program: EtcdOptions): Promise<Member> {
  if (setup === 'tls') return startWithTls(program);
  const cluster = await planEtcdCluster(setup === 'no leader' ? 2 : 1);
  const [member, other] = await Promise.all(
    cluster.map(({ healthUrl }, index) =>
      startMember(cluster, index, { ...program, flags: [`--listen-metrics-urls=${healthUrl}`] }),
    ),
  );
  if (member === undefined) throw new Error('The cluster has no member');
  if (setup === 'authentication') await enableAuthentication(member.url);
  if (other !== undefined) {
    await other.close();
    await waitFor('the member knows no leader', async () => {
      const metrics = await (await fetch(`${member.url}/metrics`)).text();
      if (!metrics.includes('\netcd_server_has_leader 0')) throw new Error('It knows one');
    });
  }
  return {
    client: { port: member.port },
    metrics: { port: portOf(member.healthUrl) },
    peer: { port: portOf(member.peerUrl) },
    close: () => member.close(),
  };
}

function portOf(url: string): number {
  return Number(new URL(url).port);
}

async function enableAuthentication(url: string): Promise<void> {
  for (const [path, request] of [
    ['user/add', { name: 'root', password: 'secret' }],
    ['role/add', { name: 'root' }],
    ['user/grant', { user: 'root', role: 'root' }],
    ['enable', {}],
  ] as const) {
    const body = JSON.stringify(request);
    const response = await fetch(`${url}/v3/auth/${path}`, { method: 'POST', body });
    if (!response.ok) throw new Error(`${path} failed: ${await response.text()}`);
  }
}

async function startWithTls(program: EtcdOptions): Promise<Member> {
  const validity = { validDays: 1, nowMs: Date.now() };
  const authority = await createAuthority({ commonName: 'test-ca', ...validity });
  const { certificate, key } = await issueCertificate(authority, {
    commonName: 'localhost',
    organizations: [],
    dnsNames: ['localhost'],
    ipAddresses: ['127.0.0.1'],
    usages: ['server', 'client'],
    ...validity,
  });
  const pems = { ca: authority.certificate, cert: certificate, key };
  const files = new Workspace('certificates');
  const pathOf = (name: string): string => join(files.directory, name);
  for (const [name, pem] of Object.entries(pems)) writeFileSync(pathOf(name), pem);
  const [client = 0, peer = 0, health = 0, metrics = 0] = await freePorts(4);
  const healthUrl = `http://127.0.0.1:${health}`;
  const flags = ['--', '--peer-'].flatMap((side) => [
    `${side}cert-file`,
    pathOf('cert'),
    `${side}key-file=${pathOf('key')}`,
    `${side}trusted-ca-file=${pathOf('ca')}`,
    `${side}client-cert-auth`,
  ]);
  flags.push(`--listen-metrics-urls=${healthUrl},https://127.0.0.1:${metrics}`);
  const plan = { name: 'm0', port: client, peerUrl: `https://127.0.0.1:${peer}`, healthUrl };
  const member = await startMember([plan], 0, { ...program, flags });
  const tls = { secureContext: createSecureContext(pems) };
  return {
    client: { port: client, tls },
    metrics: { port: metrics, tls },
    peer: { port: peer, tls },
    close: () => member.close().then(() => files.close()),
  };
}
