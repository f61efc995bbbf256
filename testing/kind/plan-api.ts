/** What kind's configuration gives the API server: its flags, and the mounts for their files. */
import { resolve } from 'node:path';
import type { FrontProxyOptions } from '../../runtime/apiserver/front-proxy';
import type { Section } from '../../setup/kubeconfig/section';
import type { ClusterOptions } from '../../setup/settings/cluster-options';
import type { NamedNode } from '../../workloads';
import type { NodeMount } from '../../workloads/node-options';
import { isWithin } from '../images/paths';
import type { MemoryServerOptions } from '../memory/start-memory-server';
import type { KubeadmPatches } from './kubeadm-patches';

/** The options of a cluster's server. Their paths are those of the API server's container. */
export interface KindServerOptions
  extends
    Partial<ClusterOptions>,
    FrontProxyOptions,
    Pick<MemoryServerOptions, 'cache' | 'limits'> {
  readonly apiAudiences?: readonly string[] | undefined;
  /** The first issues tokens; all are accepted. */
  readonly serviceAccountIssuers?: readonly string[] | undefined;
  readonly serviceAccountKeyFiles?: readonly string[] | undefined;
  readonly serviceAccountSigningKeyFile?: string | undefined;
}

/** A folder or file of the outer system that the inner one has at `containerPath`. */
export type PathMount = Pick<NodeMount, 'hostPath' | 'containerPath'>;

/** The way from the API server's paths to this machine's. */
export interface ApiMounts {
  readonly volumes: readonly PathMount[];
  /** The mounts of the first control-plane Node. */
  readonly ofNode: readonly PathMount[];
}

/** The API server's part of a plan. */
export interface ApiPlan {
  /** The flags of kube-apiserver that the rest of the plan does not depend on. */
  readonly apiFlags: readonly (readonly [name: string, value: string])[];
  readonly apiMounts: ApiMounts;
}

/** The API server's part of the patches. */
export const API_SERVER = 'ClusterConfiguration.apiServer';

/** kubeadm's folder of certificates and keys. It generates those that are missing. */
export const KUBEADM_PKI = '/etc/kubernetes/pki';
/** The key that signs service account tokens, unless a flag names another. */
export const SIGNING_KEY = `${KUBEADM_PKI}/sa.key`;
/** The key that verifies them, unless a flag names others. */
export const PUBLIC_KEY = `${KUBEADM_PKI}/sa.pub`;

/** Takes all flags that are left. `node` is the first control-plane Node. */
export function planApi(config: Section, patches: KubeadmPatches, node?: NamedNode): ApiPlan {
  const flags = patches.takeFlags(`${API_SERVER}.extraArgs`);
  const runtime = config.section('runtimeConfig');
  const terms = runtime.names.map((api) => `${api}=${runtime.text(api)}`);
  const isPatched = flags.some(([name]) => name === 'runtime-config');
  const volumes = (patches.takeSections(`${API_SERVER}.extraVolumes`) ?? []).map((each) => ({
    hostPath: resolve('/', each.text('hostPath')),
    containerPath: resolve('/', each.text('mountPath')),
  }));
  return {
    apiFlags: isPatched ? flags : [...flags, ['runtime-config', terms.join()]],
    apiMounts: { volumes, ofNode: node?.disk?.mounts ?? [] },
  };
}

/** Whether a Node's mount at this path is meant for the API server. */
export function isForApi(path: string, { apiFlags, apiMounts }: ApiPlan): boolean {
  const volumes = apiMounts.volumes.map(({ hostPath }) => hostPath);
  const used = [SIGNING_KEY, PUBLIC_KEY, ...volumes, ...apiFlags.flat()];
  return used.some((each) => isWithin(each, path) || (each !== '' && isWithin(path, each)));
}
