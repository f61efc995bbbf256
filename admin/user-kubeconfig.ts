/** Issues a kubeconfig for a user, with a client certificate under the cluster's API CA. */
import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { CommandError } from '../base/failure';
import { certificateEndMs, issueCertificate } from '../base/node';
import { bundleDirectory, rejectBundle } from '../setup/machines/admin-directory';
import { apiAddressOf } from '../setup/machines/plan';
import { readUpFile } from '../setup/connect/up-file';
import {
  dataPaths,
  readOptionalFile,
  requireClusterFile,
  type ClusterFile,
  type DataPaths,
} from '../setup/data-dir/data-directory';
import { serverOfKubeconfig } from '../setup/data-dir/kubeconfig';
import { renderKubeconfig, type KubeconfigOptions } from '../setup/data-dir/kubeconfig-text';
import { loadAuthority } from '../setup/pki/authority';
import { pkiPaths, readPem } from '../setup/pki/pki';
import { ADMIN_PROFILE, userProfile } from '../setup/pki/profiles';

/** Who the kubeconfig is for. */
export interface UserRequest {
  readonly dataDir: string;
  readonly user: string;
  readonly groups: readonly string[];
  readonly validMs: number;
  /** An https URL. Default: as in the administrator's kubeconfig. */
  readonly server?: string | undefined;
  readonly nowMs: number;
}

/** A kubeconfig, which holds a private key. */
export interface UserKubeconfig {
  readonly text: string;
  /** The first is the current one. */
  readonly contexts: Contexts;
  readonly expires: Date;
}

type Contexts = KubeconfigOptions['contexts'];

const DAY_MS = 24 * 60 * 60 * 1000;

/** Changes nothing in the directory, and needs no running cluster. */
export async function issueUserKubeconfig(request: UserRequest): Promise<UserKubeconfig> {
  const { user, groups, validMs, nowMs } = request;
  checkNames(user, groups);
  const paths = dataPaths(request.dataDir);
  const cluster = requireClusterFile(paths);
  rejectBundle(paths, cluster);
  const { apiAuthority } = pkiPaths(paths.pki);
  const contexts = contextsOf(request, paths, cluster);
  // During a rotation the file has two CAs, and the client must trust both.
  const authority = readPem(apiAuthority.certificate);
  const signer = await loadAuthority(apiAuthority, {
    commonName: '',
    nowMs,
    untilMs: nowMs + validMs,
  });
  if (signer.isChanged) {
    throw new CommandError(
      `The CA ${apiAuthority.certificate} is not valid for that long. Run keelson certs renew.`,
    );
  }
  const profile = { ...userProfile(user, groups), validDays: validMs / DAY_MS, nowMs };
  const pair = await issueCertificate(signer.pair, profile);
  return {
    text: renderKubeconfig({ ...pair, authority, user, contexts }),
    contexts,
    expires: new Date(certificateEndMs(pair.certificate)),
  };
}

function checkNames(user: string, groups: readonly string[]): void {
  const bad = [user, ...groups].find((name) => /^$|^\s|\s$|\p{Cc}/u.test(name));
  if (bad !== undefined) {
    throw new CommandError(
      `Invalid name ${JSON.stringify(bad)}: it is empty, has a control character, or begins or ` +
        'ends with a space.',
    );
  }
  const master = groups.find((group) => ADMIN_PROFILE.organizations.includes(group));
  if (master !== undefined) {
    throw new CommandError(
      `The group ${master} bypasses RBAC, so its rights could not be taken back. Bind the user ` +
        'to the role cluster-admin instead.',
    );
  }
  const reserved = [user, ...groups].find((name) => name.startsWith('system:'));
  if (reserved === undefined) return;
  throw new CommandError(
    `Invalid name ${JSON.stringify(reserved)}: names that begin with system: belong to ` +
      "Kubernetes' own components, and can have rights already.",
  );
}

/** kubectl does not fail over, so without one address for all, each machine gets a context. */
function contextsOf(
  { user, server }: UserRequest,
  paths: DataPaths,
  cluster: ClusterFile,
): Contexts {
  const { machines, members } = cluster;
  const only = (url: string): Contexts => [{ name: `${user}@keelson`, server: url }];
  if (server === undefined && machines !== undefined) {
    if (machines.loadBalancer !== undefined) return only(`https://${machines.loadBalancer}`);
    return members.map((member) => ({
      name: `${user}@${member.name}`,
      server: `https://${apiAddressOf(member)}`,
    }));
  }
  const url = server ?? adminServer(paths);
  checkServer(url, paths, cluster);
  return only(url);
}

function adminServer(paths: DataPaths): string {
  const file = readUpFile(paths.up)?.kubeconfig ?? paths.kubeconfig;
  const server = serverOfKubeconfig(readOptionalFile(file) ?? '');
  if (server !== undefined) return server;
  throw new CommandError(
    `Cannot find the API's address in ${file}. Start the cluster with an API server, or pass --server.`,
  );
}

function checkServer(server: string, paths: DataPaths, { machines, members }: ClusterFile): void {
  const url = URL.parse(server);
  if (url?.protocol !== 'https:') {
    throw new CommandError(`--server must be a URL such as https://host:6443, got "${server}".`);
  }
  const roots = machines
    ? members.map(({ name }) => bundleDirectory(paths.root, name))
    : [paths.root];
  const serving = roots.flatMap(
    (root) => readOptionalFile(pkiPaths(dataPaths(root).pki).apiServer.certificate) ?? [],
  );
  const host = url.hostname.replace(/^\[|\]$/g, '');
  const matches = serving
    .map((pem) => new X509Certificate(pem))
    .map((each) => (isIP(host) === 0 ? each.checkHost(host) : each.checkIP(host)));
  if (matches.length === 0 || matches.some((match) => match !== undefined)) return;
  const remedy = machines
    ? `Add it with keelson certs add-name ${url.host}`
    : `Restart keelson up with --tls-san ${host}`;
  throw new CommandError(
    `The API's certificate does not name ${host}, so clients would reject it. ${remedy}.`,
  );
}
