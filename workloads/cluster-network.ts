/** What the network of running Pods needs to know of the cluster. */

/** Carries the traffic of the Pods that have processes. */
export interface ClusterNetwork {
  /** Called whenever the routes may have changed. Resolves once they are in effect. */
  follow(view: ClusterView): Promise<void>;
}

/** Reads the current Services, their endpoints, and the NetworkPolicies. */
export interface ClusterView {
  /** The cluster IP of the Service `kubernetes`. */
  apiIp(): string | undefined;
  /** The addresses of the Nodes whose {@link API_NODE_PORT} leads to the API server. */
  apiNodeIps(): readonly string[];
  /** The addresses of the Nodes that work, and so serve node ports. */
  nodeIps(): readonly string[];
  routes(): readonly Route[];
  /** What the policies allow among the hosts with these addresses. */
  isolations(ips: readonly string[]): readonly Isolation[];
  /** All records of a name in lower case, without a final dot. Undefined if it does not exist. */
  recordsOf(name: string): readonly DnsRecord[] | undefined;
}

/** An address and port whose connections go to one of several targets. */
export interface Route {
  /** Undefined for a node port, which every Node has. */
  readonly ip: string | undefined;
  readonly protocol: string;
  readonly port: number;
  readonly targets: readonly Target[];
  /** For how long an idle client keeps its target, on all routes of one `scope`. */
  readonly affinity?: { readonly scope: string; readonly seconds: number } | undefined;
}

/** Where a {@link Route} leads. */
export interface Target {
  readonly ip: string;
  readonly port: number;
  /** The address of a Node, if the target serves only the clients there. */
  readonly onlyFrom?: string | undefined;
}

/** The only connections that a Pod may accept, or open. */
export interface Isolation {
  readonly ip: string;
  readonly direction: 'ingress' | 'egress';
  readonly allowed: readonly { readonly ip: string; readonly ports: readonly PortRange[] }[];
}

/** A range of ports. An absent field matches every protocol, or every port. */
export interface PortRange {
  readonly protocol?: string;
  /** The first port and the last. */
  readonly span?: readonly [number, number];
}

/** The type and data of a resource record. */
export type DnsRecord =
  | { readonly type: 'A' | 'AAAA' | 'CNAME' | 'PTR' | 'TXT'; readonly data: string }
  | {
      readonly type: 'SRV';
      readonly data: { readonly target: string; readonly port: number; readonly weight: number };
    };

/** What a Pod asks of the network. With `hostNetwork`, its own address is `nodeIp`. */
export interface PodNetworking {
  readonly nodeIp: string;
  /** Without an `ip`, a host port is on all addresses of the Node. */
  readonly hostPorts: readonly Route[];
  /** The text of `/etc/resolv.conf`. */
  readonly resolvConf: string;
}

/** The DNS zone of Services and Pods. */
export const CLUSTER_DOMAIN = 'cluster.local';

/** The router of the Pods. It is also their name server, and the source of probes. */
export const GATEWAY_IP = '198.19.128.1';

/** The name server of the Nodes. It knows their names, and none of a Service or Pod. */
export const NODE_DNS_IP = '198.19.128.2';

/** The API server's port on a control-plane Node, as kubeadm sets it. */
export const API_NODE_PORT = 6443;
