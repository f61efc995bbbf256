/**
 * What a new cluster of kind has, with the names and labels by which scripts wait for it or read
 * it. The Pods are simulated, and request nothing. Pure.
 */
import { stringify } from 'yaml';
import type { JsonObject } from '../../apiserver/machinery/object';
import { parseClusterIpRanges } from '../../apiserver/workbench-surface';
import { API_NODE_PORT, GATEWAY_IP, type NamedNode } from '../../workloads';
import { CLUSTER_DOMAIN } from '../../workloads/cluster-network';
import { controlPlaneNames } from '../../workloads/node-options';
import { CONTROL_PLANE, SIMULATED_LABEL } from '../../workloads/simulated-node';
import { LOCAL_PATH, LOCAL_PATH_FOLDER } from '../../workloads/storage';
import { SYSTEM_REGISTRY } from '../../workloads/system-pods';
import type { ClusterPlan } from './plan';
import { nodeRangeIn } from './pod-subnet';

type Labels = Readonly<Record<string, string>>;

const SYSTEM = 'kube-system';
const STORAGE = 'local-path-storage';
const COMPONENTS = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];
/** kubeadm gives the name server this address of the Services' range. */
const DNS_OFFSET = 10;
const ON_NODE = { hostNetwork: true, priorityClassName: 'system-node-critical' };
const DNS_PORTS = [
  { name: 'dns', protocol: 'UDP', port: 53 },
  { name: 'dns-tcp', protocol: 'TCP', port: 53 },
  { name: 'metrics', protocol: 'TCP', port: 9153 },
];

/** CoreDNS's configuration. Scripts add to it with sed, after the line of a plugin. */
const COREFILE = `.:53 {
    errors
    health
    ready
    kubernetes ${CLUSTER_DOMAIN} in-addr.arpa ip6.arpa {
       pods insecure
    }
    prometheus :9153
    forward . /etc/resolv.conf
    cache 30
    loop
    reload
    loadbalance
}
`;

/** The plan's Nodes, with their Pods' ranges, and the static Pods of the control plane. */
export function nodesOf(plan: ClusterPlan): readonly NamedNode[] {
  const tolerations = [{ operator: 'Exists', effect: 'NoExecute' }] as const;
  const staticPods = COMPONENTS.map((name) => ({
    name,
    labels: { component: name, tier: 'control-plane' },
    spec: { ...ON_NODE, tolerations, containers: [containerOf(plan, name)] },
  }));
  return plan.nodes.map((node, index) => ({
    ...node,
    podCidr: nodeRangeIn(plan.network.podSubnet, index),
    ...(CONTROL_PLANE in node.labels && { staticPods }),
  }));
}

/** The manifests of everything else. `authority` is the certificate of the cluster's CA. */
export function systemObjects(plan: ClusterPlan, authority: string): readonly JsonObject[] {
  return [
    ...dnsObjects(plan),
    ...networkObjects(plan),
    ...storageObjects(plan),
    ...kubeadmObjects(plan, authority),
  ];
}

function dnsObjects(plan: ClusterPlan): readonly JsonObject[] {
  const labels = { 'k8s-app': 'kube-dns' };
  const [range] = parseClusterIpRanges(plan.server.serviceClusterIpRange);
  const ports = DNS_PORTS.map(({ port, ...rest }) => ({ ...rest, containerPort: port }));
  const pod = {
    priorityClassName: 'system-cluster-critical',
    dnsPolicy: 'Default',
    containers: [{ ...containerOf(plan, 'coredns'), ports }],
  };
  return [
    configMap(SYSTEM, 'coredns', { Corefile: COREFILE }),
    deployment({ namespace: SYSTEM, name: 'coredns', labels }, 2, pod),
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: {
        namespace: SYSTEM,
        name: 'kube-dns',
        labels: {
          ...labels,
          'kubernetes.io/name': 'CoreDNS',
          'kubernetes.io/cluster-service': 'true',
          [SIMULATED_LABEL]: 'true',
        },
      },
      spec: {
        selector: labels,
        ports: DNS_PORTS,
        ...(range.last >= DNS_OFFSET && { clusterIP: range.nameOf(DNS_OFFSET) }),
      },
    },
  ];
}

function networkObjects(plan: ClusterPlan): readonly JsonObject[] {
  const { hasKindnet, proxyMode: mode, podSubnet } = plan.network;
  const daemonSet = (name: string, labels: Labels, container = name): JsonObject =>
    workload(
      'DaemonSet',
      { namespace: SYSTEM, name, labels: { ...labels, 'k8s-app': name } },
      {},
      {
        ...ON_NODE,
        tolerations: [{ operator: 'Exists' }],
        containers: [containerOf(plan, container)],
      },
    );
  const proxy = {
    apiVersion: 'kubeproxy.config.k8s.io/v1alpha1',
    kind: 'KubeProxyConfiguration',
    clusterCIDR: podSubnet,
    ipvs: { strictARP: false },
    metricsBindAddress: '',
    mode,
  };
  const proxyConfig = configMap(SYSTEM, 'kube-proxy', { 'config.conf': stringify(proxy) });
  return [
    ...(hasKindnet ? [daemonSet('kindnet', { app: 'kindnet', tier: 'node' }, 'kindnet-cni')] : []),
    ...(mode === 'none' ? [] : [proxyConfig, daemonSet('kube-proxy', {})]),
  ];
}

function storageObjects(plan: ClusterPlan): readonly JsonObject[] {
  const name = 'local-path-provisioner';
  const nodePathMap = [{ node: 'DEFAULT_PATH_FOR_NON_LISTED_NODES', paths: [LOCAL_PATH_FOLDER] }];
  const pod = { containers: [containerOf(plan, name)] };
  return [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: STORAGE } },
    configMap(STORAGE, 'local-path-config', { 'config.json': JSON.stringify({ nodePathMap }) }),
    deployment({ namespace: STORAGE, name, labels: { app: name } }, 1, pod),
    {
      apiVersion: 'storage.k8s.io/v1',
      kind: 'StorageClass',
      metadata: {
        name: 'standard',
        annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' },
      },
      provisioner: LOCAL_PATH,
      volumeBindingMode: 'WaitForFirstConsumer',
    },
  ];
}

function kubeadmObjects(plan: ClusterPlan, authority: string): readonly JsonObject[] {
  const endpoint = `${controlPlaneNames({ named: plan.nodes })[0]}:${API_NODE_PORT}`;
  const { podSubnet } = plan.network;
  const serviceSubnet = plan.server.serviceClusterIpRange;
  const kubeadm = {
    apiVersion: 'kubeadm.k8s.io/v1beta4',
    kind: 'ClusterConfiguration',
    clusterName: plan.name,
    controlPlaneEndpoint: endpoint,
    kubernetesVersion: versionOf(plan),
    networking: { dnsDomain: CLUSTER_DOMAIN, podSubnet, serviceSubnet },
  };
  const kubelet = {
    apiVersion: 'kubelet.config.k8s.io/v1beta1',
    kind: 'KubeletConfiguration',
    clusterDNS: [GATEWAY_IP],
    clusterDomain: CLUSTER_DOMAIN,
  };
  const cluster = { 'certificate-authority-data': btoa(authority), server: `https://${endpoint}` };
  const info = { apiVersion: 'v1', kind: 'Config', clusters: [{ cluster, name: '' }] };
  return [
    configMap(SYSTEM, 'kubeadm-config', { ClusterConfiguration: stringify(kubeadm) }),
    configMap(SYSTEM, 'kubelet-config', { kubelet: stringify(kubelet) }),
    configMap('kube-public', 'cluster-info', { kubeconfig: stringify(info, { lineWidth: 0 }) }),
    // The only Secret of a new cluster. It has no `token-secret`, since no Node joins with it.
    {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { namespace: SYSTEM, name: 'bootstrap-token-abcdef' },
      type: 'bootstrap.kubernetes.io/token',
      stringData: { 'token-id': 'abcdef' },
    },
  ];
}

function versionOf({ server }: ClusterPlan): string {
  return `v${server.kubernetesVersion}.0`;
}

function containerOf(plan: ClusterPlan, name: string): { name: string; image: string } {
  return { name, image: `${SYSTEM_REGISTRY}/${name}:${versionOf(plan)}` };
}

function configMap(namespace: string, name: string, data: Labels): JsonObject {
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata: { namespace, name }, data };
}

/** A Deployment that prefers the control plane, as kind starts its Pods before a worker joins. */
function deployment(
  metadata: JsonObject & { labels: Labels },
  replicas: number,
  pod: JsonObject,
): JsonObject {
  const preference = { matchExpressions: [{ key: CONTROL_PLANE, operator: 'Exists' }] };
  const nodeAffinity = {
    preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 1, preference }],
  };
  const tolerations = [{ key: CONTROL_PLANE, effect: 'NoSchedule' }];
  const placed = { ...pod, tolerations, affinity: { nodeAffinity } };
  return workload('Deployment', metadata, { replicas }, placed);
}

function workload(
  kind: string,
  metadata: JsonObject & { labels: Labels },
  spec: JsonObject,
  pod: JsonObject,
): JsonObject {
  const { labels } = metadata;
  const template = { metadata: { labels }, spec: pod };
  return {
    apiVersion: 'apps/v1',
    kind,
    metadata,
    spec: { ...spec, selector: { matchLabels: labels }, template },
  };
}
