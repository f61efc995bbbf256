/** The launcher of the real kube-apiserver, on loopback, for tests and benchmarks. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '../../base/test-support/free-ports';
import { get1, type Target } from '../../apiserver/test-support/tls-client';
import { createAuthority, createSigningKey, issueCertificate, publicKeyOf } from '../../base/node';
import { Workspace, type Program, type ProgramOptions } from './workspace';

/** A user whose bearer token is its name. */
export interface TokenUser {
  readonly name: string;
  readonly uid: string;
  readonly groups: readonly string[];
}

/** The issuer of service account tokens. */
export const ISSUER = 'https://kubernetes.default.svc';

/** A server whose credentials are written. The caller starts it, and closes the workspace. */
export interface KubeApiserverLaunch extends Target {
  readonly workspace: Workspace;
  readonly url: string;
  /** The administrator's. */
  readonly kubeconfig: string;
  /** Starts it with RBAC and these flags, which name its storage. Resolves when it is ready. */
  start(flags: readonly string[], options?: StartOptions): Promise<Program>;
}

interface StartOptions extends ProgramOptions {
  /** By default the kube-apiserver on PATH. */
  readonly command?: string;
}

/** The content of a token file. */
export function tokenFileText(users: readonly TokenUser[]): string {
  return users
    .map(
      ({ name, uid, groups }) =>
        `${name},${name},${uid}${groups.length === 0 ? '' : `,"${groups.join()}"`}\n`,
    )
    .join('');
}

/** Writes keys, certificates and tokens. The first user must be an administrator. */
export async function prepareKubeApiserver(
  users: readonly [TokenUser, ...TokenUser[]],
): Promise<KubeApiserverLaunch> {
  const workspace = new Workspace('kube-apiserver');
  const [port = 0] = await freePorts(1);
  const url = `https://127.0.0.1:${port}`;
  const files = {
    ...(await newCredentials()),
    'tokens.csv': tokenFileText(users),
    kubeconfig: kubeconfigText(url, users[0].name),
  };
  for (const [name, text] of Object.entries(files)) {
    writeFileSync(join(workspace.directory, name), text);
  }
  const target = { port, authority: files['ca.crt'] };
  return {
    ...target,
    workspace,
    url,
    kubeconfig: join(workspace.directory, 'kubeconfig'),
    async start(flags, { command = 'kube-apiserver', ...options } = {}) {
      const all = [`--secure-port=${port}`, ...COMMON_FLAGS, ...flags];
      const program = workspace.run(command, all, options);
      await program.ready(() => checkReady(target, users[0].name));
      return program;
    },
  };
}

const COMMON_FLAGS = [
  '--bind-address=127.0.0.1',
  '--advertise-address=127.0.0.1',
  '--endpoint-reconciler-type=none',
  '--authorization-mode=RBAC',
  '--service-cluster-ip-range=10.96.0.0/12',
  '--cert-dir=.',
  '--token-auth-file=tokens.csv',
  '--service-account-key-file=signing.pub',
  '--service-account-signing-key-file=signing.key',
  `--service-account-issuer=${ISSUER}`,
];

type CredentialFile = 'ca.crt' | 'apiserver.crt' | 'apiserver.key' | 'signing.key' | 'signing.pub';

async function newCredentials(): Promise<Record<CredentialFile, string>> {
  const validity = { validDays: 1, nowMs: Date.now() };
  const ca = await createAuthority({ commonName: 'test-ca', ...validity });
  const serving = await issueCertificate(ca, {
    commonName: 'localhost',
    organizations: [],
    dnsNames: ['localhost'],
    ipAddresses: ['127.0.0.1'],
    usages: ['server'],
    ...validity,
  });
  const signingKey = createSigningKey();
  return {
    'ca.crt': ca.certificate,
    'apiserver.crt': serving.certificate,
    'apiserver.key': serving.key,
    'signing.key': signingKey,
    'signing.pub': publicKeyOf(signingKey),
  };
}

function kubeconfigText(server: string, token: string): string {
  const name = 'test';
  return JSON.stringify({
    'current-context': name,
    clusters: [{ name, cluster: { server, 'certificate-authority': 'ca.crt' } }],
    users: [{ name, user: { token } }],
    contexts: [{ name, context: { cluster: name, user: name } }],
  });
}

/** Rejects unless the server is ready and has the namespace `default`. */
async function checkReady(target: Target, token: string): Promise<void> {
  for (const path of ['/readyz', '/api/v1/namespaces/default']) {
    const { status, text } = await get1(target, {
      path,
      headers: { authorization: `Bearer ${token}` },
    });
    if (status !== 200) throw new Error(`GET ${path} returned ${text}`);
  }
}
