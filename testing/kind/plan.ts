/** Turns kind's configuration into a server's options, and names what has no effect. */
import {
  DEFAULT_KUBERNETES_VERSION,
  parseKubernetesVersion,
  type FeatureSettings,
  type KubernetesVersion,
} from '../../apiserver/features';
import { isIpv4 } from '../../apiserver/machinery/addresses';
import { Section } from '../../setup/kubeconfig/section';
import type { ClusterOptions } from '../../setup/settings/cluster-options';
import type { NamedNode } from '../../workloads';
import { isOfSystem } from '../images/node-folder';
import { booleanAt, choiceAt, parseConfig, portAt } from './config-file';
import { KubeadmPatches } from './kubeadm-patches';
import { API_SERVER, isForApi, planApi, type ApiPlan, type KindServerOptions } from './plan-api';
import { gateFlagOf, planGates } from './plan-gates';
import { planNode, roleOf, type NodeEntry } from './plan-node';
import { podSubnetOf } from './pod-subnet';

/** A port of this machine that leads to a port of a Node. */
export interface PortMapping {
  readonly host: string;
  readonly port: number;
  readonly node: string;
  readonly nodePort: number;
}

/** What to start. */
export interface ClusterPlan extends ApiPlan {
  readonly name: string;
  readonly nodes: readonly NamedNode[];
  readonly ports: readonly PortMapping[];
  /** What the system's objects say of the network. */
  readonly network: {
    readonly hasKindnet: boolean;
    readonly proxyMode: string;
    readonly podSubnet: string;
  };
  readonly server: KindServerOptions;
  readonly warnings: readonly string[];
}

/** What takes precedence over the file. */
export interface Overrides extends FeatureSettings {
  readonly name?: string | undefined;
  /** The image of all Nodes. */
  readonly image?: string | undefined;
  readonly nodePods?: number | undefined;
}

type Warn = (message: string) => void;

const ONLY_IPV4 =
  'networking.ipFamily is dual, but the only IPv6 address of a Pod is ::1, ' +
  'and no IPv6 address of a Service can be reached';
const SERVICE_SUBNETS = { ipv4: '10.96.0.0/16', dual: '10.96.0.0/16,fd00:10:96::/112' };
const NO_EFFECT = ['dnsSearch', 'containerdConfigPatches', 'containerdConfigPatchesJSON6902'];

/** Throws for an invalid file, and for a cluster that keelson cannot be. */
export function planCluster(
  text: string,
  overrides: Overrides,
  machineIps?: readonly string[],
): ClusterPlan {
  const config = parseConfig(text);
  const warnings = new Set<string>();
  const warn: Warn = (message) => void warnings.add(message);
  const name = overrides.name ?? (config.text('name') || 'kind');
  const listed = config.sections('nodes');
  const sections = listed.length > 0 ? listed : [new Section({}, '')];
  const version = versionOf(sections, overrides, warn);
  const entries = entriesOf(config, sections, { name, version });
  const first = entries.findIndex(({ step }) => step === 'Init');
  const patches = entries[first]?.patches;
  if (patches === undefined) throw new Error('must have at least one control-plane node');
  const nodes = entries.map(planNode);
  const ports = entries.flatMap((entry) => portsOf(entry, warn));
  const networking = networkingOf(config, patches);
  const network = networkOf(networking, warn);
  const server = {
    ...addressesOf(networking, warn),
    kubernetesVersion: version,
    featureGates: planGates(config, patches, { version, overrides: overrides.featureGates }, warn),
    ...podLimitOf(entries, overrides),
    tlsSan: patches.takeList(`${API_SERVER}.certSANs`),
  };
  const api = planApi(config, patches, nodes[first]);
  const needs = { nodeCount: nodes.length, serviceSubnets: server.serviceClusterIpRange ?? '' };
  const podSubnet = podSubnetOf(networking, { ...needs, machineIps }, warn);
  for (const section of [config, networking, ...sections]) {
    const ignored = NO_EFFECT.filter((field) => Object.keys(section.value(field) ?? {}).length > 0);
    for (const field of ignored) warn(section.error(field, 'has no effect').message);
  }
  for (const path of entries.flatMap((entry) => entry.patches.remaining))
    warn(`the patch of ${path} has no effect`);
  for (const { containerPath: path } of nodes.flatMap(({ disk }) => disk?.mounts ?? []))
    if (isOfSystem(path) && !isForApi(path, api))
      warn(`only hostPath volumes see ${path}: a Node runs no programs`);
  return {
    name,
    nodes,
    ports,
    network: { ...network, podSubnet },
    server,
    ...api,
    warnings: [...warnings],
  };
}

function entriesOf(
  config: Section,
  sections: readonly Section[],
  cluster: { readonly name: string; readonly version: KubernetesVersion },
): readonly NodeEntry[] {
  const counts = new Map<string, number>();
  return sections.map((section) => {
    const role = roleOf(section);
    const number = (counts.get(role) ?? 0) + 1;
    counts.set(role, number);
    const step = role === 'control-plane' && number === 1 ? 'Init' : 'Join';
    return {
      section,
      step,
      name: `${cluster.name}-${role}${number === 1 ? '' : number}`,
      patches: new KubeadmPatches([config, section], {
        version: cluster.version,
        step,
        ofKind: step === 'Init' ? gateFlagOf(config) : {},
      }),
      isAlone: sections.length === 1,
    };
  });
}

/** The version, by default from the first control-plane Node's image (`kindest/node:v1.34.0`). */
function versionOf(nodes: readonly Section[], overrides: Overrides, warn: Warn): KubernetesVersion {
  const imageOf = (node?: Section): string => overrides.image ?? node?.text('image') ?? '';
  const minorOf = (image: string): string | undefined => /:v?(1\.\d+)[^/]*$/.exec(image)?.[1];
  const first = imageOf(nodes.find((node) => roleOf(node) === 'control-plane'));
  const version = parseVersion(
    overrides.kubernetesVersion ?? minorOf(first) ?? DEFAULT_KUBERNETES_VERSION,
  );
  for (const image of nodes.map(imageOf)) {
    if (image === '' || minorOf(image) === version) continue;
    warn(`the image ${image} has no effect: all Nodes have Kubernetes ${version}`);
  }
  return version;
}

function parseVersion(text: string): KubernetesVersion {
  try {
    return parseKubernetesVersion(text);
  } catch (cause) {
    const remedy = 'To override the node image, pass one to `keelson kind --kubernetes-version`';
    throw new RangeError(`${(cause as Error).message}. ${remedy}`, { cause });
  }
}

function networkOf(networking: Section, warn: Warn): Omit<ClusterPlan['network'], 'podSubnet'> {
  const hasKindnet = !booleanAt(networking, 'disableDefaultCNI');
  if (!hasKindnet) warn("networking.disableDefaultCNI has no effect: Pods use keelson's network");
  const mode = choiceAt(networking, 'kubeProxyMode', ['iptables', 'nftables', 'ipvs', 'none']);
  if (mode === 'ipvs' || mode === 'none') warn('networking.kubeProxyMode has no effect');
  return { hasKindnet, proxyMode: mode };
}

function addressesOf(networking: Section, warn: Warn): Partial<ClusterOptions> {
  const family = choiceAt(networking, 'ipFamily', ['ipv4', 'ipv6', 'dual']);
  if (family === 'ipv6')
    throw networking.error('ipFamily', "cannot work: keelson's Pods have only IPv4");
  if (family === 'dual') warn(ONLY_IPV4);
  const subnets = networking.text('serviceSubnet') || SERVICE_SUBNETS[family as 'ipv4' | 'dual'];
  // A Service has only the first family by default, so that must be the one that Pods reach.
  const isIpv6 = (subnet: string): number => Number(subnet.includes(':'));
  return {
    bindAddress: loopbackAt(networking, 'apiServerAddress', warn),
    port: portAt(networking, 'apiServerPort'),
    serviceClusterIpRange: subnets
      .split(',')
      .sort((a, b) => isIpv6(a) - isIpv6(b))
      .join(),
  };
}

/** Any client of the cluster may run code as its owner, so nothing listens beyond loopback. */
function loopbackAt(section: Section, name: string, warn: Warn): string {
  const address = section.text(name);
  if (isIpv4(address) && address.startsWith('127.')) return address;
  if (address !== '')
    warn(section.error(name, 'has no effect: keelson listens on 127.0.0.1').message);
  return '127.0.0.1';
}

function portsOf({ section, name: node }: NodeEntry, warn: Warn): readonly PortMapping[] {
  return section.sections('extraPortMappings').flatMap((each) => {
    const host = loopbackAt(each, 'listenAddress', warn);
    const port = portAt(each, 'hostPort');
    const nodePort = portAt(each, 'containerPort');
    if (/^(tcp)?$/i.test(each.text('protocol'))) return { host, node, port, nodePort };
    warn(each.error('protocol', 'is not TCP, so the port is not mapped').message);
    return [];
  });
}

/** The field `networking`, in which the patches replace the subnets. */
function networkingOf(config: Section, patches: KubeadmPatches): Section {
  const given = config.section('networking');
  const fields = Object.fromEntries(given.names.map((name) => [name, given.value(name)]));
  const replace = (name: string, path: string): void => {
    fields[name] = patches.takeList(path).join() || fields[name];
  };
  replace('podSubnet', 'ClusterConfiguration.networking.podSubnet');
  replace('serviceSubnet', 'ClusterConfiguration.networking.serviceSubnet');
  replace('serviceSubnet', `${API_SERVER}.extraArgs.service-cluster-ip-range`);
  return new Section(fields, 'networking');
}

/** As in kind, the first Node's KubeletConfiguration holds for all. */
function podLimitOf(entries: readonly NodeEntry[], overrides: Overrides): Partial<ClusterOptions> {
  const limits = entries.map(({ patches }) => patches.takeList('KubeletConfiguration.maxPods'));
  const [text = '0'] = limits[entries.findIndex(({ step }) => step === 'Init')] ?? [];
  if (!/^\d+$/.test(text)) throw new Error(`maxPods must be a whole number, got "${text}"`);
  const nodePods = overrides.nodePods ?? Number(text);
  return nodePods === 0 ? {} : { nodePods };
}
