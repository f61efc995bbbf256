/**
 * `keelson up --memory`: an in-memory server in this process. Its data directory holds only the
 * lock, the kubeconfig and `up.json`, by which other commands find it.
 */
import { existsSync, rmSync } from 'node:fs';
import { resolve } from 'node:path';
import { CommandError } from '../../base/failure';
import { checkVersion } from '../../runtime/apiserver/check-options';
import { formatAddress } from '../../base/node/network/address';
import { apiUrl, servingNames, type ClusterOptions } from '../../setup/settings/cluster-options';
import { checkPorts, takeDirectory } from '../../supervisor/preparation';
import { UpFileWriter } from '../../setup/connect/up-file';
import { dataPaths, makePrivateDirectory } from '../../setup/data-dir/data-directory';
import { ensureGitIgnore } from '../../setup/data-dir/git-ignore';
import { checkKubeconfigPath, writeKubeconfig } from '../../setup/data-dir/kubeconfig';
import { unlessLost } from '../../setup/data-dir/own-directories';
import { readManifests, type ManifestSource } from '../manifests/read-manifests';
import { startService, type RunningService, type ServiceContext } from '../../runtime/service';
import { createMemoryPki } from '../../setup/pki/memory-credentials';
import { startMemoryServer, type MemoryServerOptions } from './start-memory-server';

/** The options of `keelson up`. Those of replicas have no effect. */
export interface MemoryClusterOptions
  extends ClusterOptions, Pick<MemoryServerOptions, 'podRuntime' | 'namedNodes' | 'pki'> {
  /** What to install at start. */
  readonly manifests?: readonly ManifestSource[];
}

/** A server that is ready. */
export interface MemoryCluster extends RunningService {
  readonly url: string;
  /** The path of the file. */
  readonly kubeconfig: string;
  readonly ended: Promise<void>;
}

/** Writes the kubeconfig last, so that scripts can wait for it. */
export async function startMemoryCluster(
  options: MemoryClusterOptions,
  context: ServiceContext,
): Promise<MemoryCluster> {
  checkVersion(options);
  const paths = dataPaths(options.dataDir);
  if (existsSync(paths.cluster)) {
    throw new CommandError(`${paths.root} holds a durable cluster. Use a different --data-dir.`);
  }
  const manifests = readManifests(options.manifests ?? []);
  return startService(context.logger, async (defer) => {
    makePrivateDirectory(paths.logs);
    const lock = await takeDirectory(paths);
    defer(() => lock.release());
    ensureGitIgnore(paths, { members: [] });
    const kubeconfig = resolve(options.kubeconfig ?? paths.kubeconfig);
    checkKubeconfigPath(kubeconfig);
    await checkPorts(options);
    const pki =
      options.pki ?? (await createMemoryPki(servingNames(options), context.clock.wallMs()));
    const listen = formatAddress({ host: options.bindAddress, port: options.port });
    const server = await startMemoryServer({ ...options, listen, pki, manifests }, context);
    defer(() => server.close());
    const url = apiUrl(server.addresses[0] ?? listen);
    const upFile = new UpFileWriter(paths.up);
    defer(() => upFile.remove());
    upFile.write({ pid: process.pid, kubeconfig, processes: [] });
    // Its credentials end with the server. A file that the user chose may have other contexts.
    if (options.kubeconfig === undefined) {
      defer(() => unlessLost(kubeconfig, (at) => rmSync(at, { force: true })));
    }
    const contexts = [{ name: 'keelson', server: url }];
    writeKubeconfig(kubeconfig, { ...pki.admin, authority: pki.ca.certificate, contexts });
    return { ...server, url, kubeconfig };
  });
}
