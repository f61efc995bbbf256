/**
 * The directory of `keelson init` in `admin`, and the bundles that `keelson serve` has run in
 * `data`. The cluster has Kubernetes objects, a service account token, and a removed machine.
 */
import { X509Certificate } from 'node:crypto';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Kubectl } from '../../../launch/kubectl';
import { Workspace } from '../../../launch/workspace';
import { outputOf } from '../../command';
import type { Listing } from '../listing';
import { fill } from '../writes';
import { accessWith, listMembers, ROOT, withClient, type Access } from './etcd-client';
import { commandOf, type Form, type Opening, type Run } from './form';
import { storeObjects } from './objects';

/** A bundle stores its peers' addresses, so these ports are fixed. No other test uses them. */
const MACHINES = { a: '127.0.0.1:17351', b: '127.0.0.1:17352', c: '127.0.0.1:17353' };
/** Below the others, whose API servers and metrics take the ports above them. */
const REMOVED = '127.0.0.1:17350';
/** Only `a` runs an API server. */
const API_PORT = 17_355;

const NAMES = Object.keys(MACHINES);
const DAY_MS = 24 * 3_600_000;
/** A century. */
const TOKEN_DURATION = '876000h';

/** Three machines, with authentication on. */
export const BUNDLES: Form = {
  name: 'machines',
  since: '0.10.0',
  endings: ['stopped'],
  write,
  list,
};

/** The file with a token of the service account `frozen`. */
export function tokenIn(folder: string): string {
  return join(folder, 'token');
}

/** The data directory of each machine. */
function bundlesIn(folder: string): readonly string[] {
  return NAMES.map((name) => join(folder, 'data', name));
}

/** Runs a command on the administrator's directory, and returns its output. */
export function administer({ build, folder }: Opening, ...args: string[]): Promise<string> {
  return outputOf(commandOf(build), ...args, `--data-dir=${join(folder, 'admin')}`);
}

/** Renews the certificates, and copies them to the machines. */
export async function renewCertificates(opening: Opening): Promise<void> {
  await administer(opening, 'certs', 'renew');
  copyBundles(opening.folder, 'pki');
}

/** Runs `use` while the machines run, with the API server that the kubeconfig names. */
export function withApi(opening: Opening, use: (kubectl: Kubectl) => Promise<void>): Promise<void> {
  const kubectl = new Kubectl(join(opening.folder, 'admin', 'kubeconfig'));
  const isReady = () => kubectl.ok(['get', '--raw=/readyz']);
  return withMachines(opening, { apiservers: 1, isReady }, () => use(kubectl));
}

async function write(run: Run): Promise<void> {
  const members = Object.entries(MACHINES).map(([name, address]) => `${name}=${address}`);
  await administer(run, 'init', `--members=${members.join()}`, `--api-port=${API_PORT}`);
  copyBundles(run.folder, '.');
  await withApi(run, async (kubectl) => {
    await storeObjects(kubectl, run);
    await kubectl.ok(['create', 'serviceaccount', 'frozen']);
    const token = await kubectl.ok(['create', 'token', 'frozen', `--duration=${TOKEN_DURATION}`]);
    writeFileSync(tokenIn(run.folder), token.trim());
    // From then on, only a token that is on record is accepted.
    await administer(run, 'member', 'add', 'd', `--address=${REMOVED}`);
    await administer(run, 'member', 'remove', 'd');
  });
  await withStore(run, async ([access]) => {
    await withClient(access as Access, undefined, (client) => client.enableAuthentication());
    await withClient(access as Access, ROOT, async (client) => {
      await client.revokeShortLeases();
      await fill(client, run.ending);
    });
  });
}

/** The stored certificates last a year. After that, the manual has users renew them first. */
async function list(opening: Opening): Promise<readonly Listing[]> {
  const file = join(opening.folder, 'admin', 'pki', 'store-client.crt');
  const { validToDate } = new X509Certificate(readFileSync(file));
  if (validToDate.getTime() < Date.now() + DAY_MS) await renewCertificates(opening);
  return withStore(opening, listMembers);
}

function copyBundles(folder: string, part: string): void {
  for (const name of NAMES) {
    const bundle = join(folder, 'admin', 'bundles', name);
    cpSync(join(bundle, part), join(folder, 'data', name, part), { recursive: true });
  }
}

/** Runs the machines without an API server, which would write keys of its own. */
function withStore<T>(opening: Opening, use: (members: readonly Access[]) => Promise<T>) {
  const admin = join(opening.folder, 'admin');
  const members = Object.values(MACHINES).map((address) => accessWith(admin, address));
  const isReady = async (): Promise<void> => {
    for (const access of members) await withClient(access, undefined, (it) => it.revision());
  };
  return withMachines(opening, { apiservers: 0, isReady }, () => use(members));
}

async function withMachines<T>(
  { build, folder }: Opening,
  { apiservers, isReady }: { apiservers: number; isReady: () => Promise<unknown> },
  use: () => Promise<T>,
): Promise<T> {
  const workspace = new Workspace('frozen-machines');
  try {
    const [first] = bundlesIn(folder).map((bundle, index) =>
      workspace.run(process.execPath, [
        commandOf(build),
        'serve',
        `--data-dir=${bundle}`,
        `--apiservers=${index === 0 ? apiservers : 0}`,
      ]),
    );
    await first?.ready(isReady);
    return await use();
  } finally {
    await workspace.close('SIGTERM');
  }
}
