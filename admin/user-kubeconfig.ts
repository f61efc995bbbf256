/** Issues a kubeconfig for a user, with a client certificate under the cluster's API CA. */
import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { CommandError } from '../base/failure';
import { certificateEndMs, issueCertificate } from '../base/node';
import { rejectBundle } from '../setup/machines/admin-directory';
import { readUpFile } from '../setup/connect/up-file';
import {
  dataPaths,
  readOptionalFile,
  requireClusterFile,
  type DataPaths,
} from '../setup/data-dir/data-directory';
import { serverOfKubeconfig } from '../setup/data-dir/kubeconfig';
import { renderKubeconfig } from '../setup/data-dir/kubeconfig-text';
import { loadAuthority } from '../setup/pki/authority';
import { pkiPaths, readPem } from '../setup/pki/pki';
import { ADMIN_PROFILE, userProfile } from '../setup/pki/profiles';

/** Who the kubeconfig is for. */
export interface UserRequest {
  readonly dataDir: string;
  readonly user: string;
  readonly groups: readonly string[];
  readonly validMs: number;
  /** An https URL. Default: that of the administrator's kubeconfig. */
  readonly server?: string | undefined;
  readonly nowMs: number;
}

/** A kubeconfig, which holds a private key. */
export interface UserKubeconfig {
  readonly text: string;
  readonly server: string;
  readonly expires: Date;
}

const DAY_MS = 24 * 60 * 60 * 1000;

/** Changes nothing in the directory, and needs no running cluster. */
export async function issueUserKubeconfig(request: UserRequest): Promise<UserKubeconfig> {
  const { user, groups, validMs, nowMs } = request;
  checkNames(user, groups);
  const paths = dataPaths(request.dataDir);
  rejectBundle(paths, requireClusterFile(paths));
  const { apiAuthority, apiServer } = pkiPaths(paths.pki);
  const server = request.server ?? adminServer(paths);
  checkServer(server, readOptionalFile(apiServer.certificate));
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
  const contexts = [{ name: `${user}@keelson`, server }];
  return {
    text: renderKubeconfig({ ...pair, authority, user, contexts }),
    server,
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

function adminServer(paths: DataPaths): string {
  const file = readUpFile(paths.up)?.kubeconfig ?? paths.kubeconfig;
  const server = serverOfKubeconfig(readOptionalFile(file) ?? '');
  if (server !== undefined) return server;
  throw new CommandError(
    `Cannot find the API's address in ${file}. Start the cluster with an API server, or pass --server.`,
  );
}

/** The directory of `keelson init` has no serving certificate. */
function checkServer(server: string, serving: string | undefined): void {
  const url = URL.parse(server);
  if (url?.protocol !== 'https:') {
    throw new CommandError(`--server must be a URL such as https://host:6443, got "${server}".`);
  }
  if (serving === undefined) return;
  const host = url.hostname.replace(/^\[|\]$/g, '');
  const certificate = new X509Certificate(serving);
  const match = isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host);
  if (match !== undefined) return;
  throw new CommandError(
    `The API's certificate does not name ${host}, so clients would reject it. Restart ` +
      `keelson up with --tls-san ${host}.`,
  );
}
