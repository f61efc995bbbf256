/** The server of a kind cluster: in memory, with workloads and images, and kind's add-ons. */
import { writeFileSync } from 'node:fs';
import type { Duplex } from 'node:stream';
import { LOCAL_DEFAULTS, servingNames } from '../../setup/settings/cluster-options';
import { kindRoot } from '../../setup/data-dir/kind-folders';
import { createMemoryPki } from '../../setup/pki/memory-credentials';
import { startMemoryCluster } from '../memory/memory-cluster';
import { auditWarning } from '../../runtime/apiserver/audit-options';
import { checkApiFeatures, checkApiFiles } from '../../runtime/apiserver/check-options';
import { startService, type RunningService, type ServiceContext } from '../../runtime/service';
import { nodeIp } from '../../workloads/kubelet/addresses';
import { loadImages, type Images } from '../images/images';
import type { ProcessRuntime } from '../images/process-runtime';
import { locateFiles } from './api-files';
import type { KindCluster } from './cluster';
import type { PortMapping } from './plan';
import { mapPort } from './port-mappings';
import { nodesOf, systemObjects } from './system-objects';

/** A server whose Nodes and system Pods are Ready. */
export interface KindServer extends RunningService {
  readonly images: Images;
  /** Sentences for the user who created it. */
  readonly notices: readonly string[];
  readonly ended: Promise<void>;
}

/** Controllers to turn off: kind has no external addresses, and has its own StorageClass. */
const WORKLOADS = ['-load-balancer', '-ingress-address', '-storage-class'];

const CERT_MANAGER_NOTICE =
  'A stand-in for cert-manager is installed, unless `keelson kind` has --no-cert-manager.';

/** Starts what the cluster's record says. */
export async function startKindServer(
  cluster: KindCluster,
  context: ServiceContext,
): Promise<KindServer> {
  const { paths, record } = cluster;
  const images = await imagesOf(cluster);
  let runtime: ProcessRuntime | undefined;
  const dial = ({ node, nodePort }: PortMapping): Promise<Duplex> =>
    runtime?.network?.connect(nodeIp(node), nodePort) ?? Promise.reject(new Error('no network'));
  const given = { ...LOCAL_DEFAULTS, ...record.server, dataDir: paths.root };
  const pki = await createMemoryPki(servingNames(given), context.clock.wallMs());
  writeFileSync(cluster.authority, pki.ca.certificate);
  const options = { ...given, ...locateFiles(record, cluster) };
  const notices: string[] = [];
  checkApiFeatures({ ...options, workloads: true });
  checkApiFiles(options, (message) => notices.push(`warning: ${message}`));
  const ofAudit = auditWarning(options);
  if (ofAudit !== undefined) notices.push(`warning: ${ofAudit}`);
  else if (options.auditLogPath === cluster.auditLog)
    notices.push(`The audit log is ${cluster.auditLog}. \`kind export logs\` copies it.`);
  return startService(context.logger, async (defer) => {
    const server = await startMemoryCluster(
      {
        ...options,
        pki,
        workloads: WORKLOADS,
        namedNodes: nodesOf(record),
        manifests: systemObjects(record, pki.ca.certificate),
        podRuntime: (apiAddress) => (runtime = images.open(apiAddress)),
      },
      context,
    );
    defer(() => server.close());
    defer(() => writeFileSync(cluster.notesFile, images.unused().join('\n')));
    if (record.server.certManager === true) notices.push(CERT_MANAGER_NOTICE);
    for (const port of record.ports) {
      notices.push(
        images.level === 'isolated'
          ? await mapPort(port, () => dial(port), defer)
          : `warning: hostPort ${port.port} is not mapped, which needs the level "isolated"`,
      );
    }
    return { ...server, images, notices };
  });
}

/** At the level `shared` nothing can be loaded, but mapped and simulated images still work. */
async function imagesOf({ imageDir, record }: KindCluster): Promise<Images> {
  const caller = { cwd: record.cwd, hidden: [kindRoot(), ...record.kubeconfigs] };
  try {
    return await loadImages({ ...record.server, imageDir }, caller);
  } catch (error) {
    const images = await loadImages({ imageArchives: [], ...record.server }, caller);
    if (images.level === 'shared') return images;
    throw error;
  }
}
