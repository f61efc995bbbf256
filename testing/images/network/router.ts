/**
 * The network of one server. No interface leads out of it.
 *
 *     Pod ────────────────────── veth ──┐
 *     Pod ────────────────────── veth ──┼── router: nftables, and the server's sockets
 *     Node's hostNetwork Pods ── veth ──┘           for DNS, the API and probes
 *
 * It routes and has no bridge, because replies across a bridge pass NAT only with `br_netfilter`,
 * which needs root to load.
 */
import { isIPv4, type Socket } from 'node:net';
import {
  API_NODE_PORT,
  GATEWAY_IP,
  NODE_DNS_IP,
  type ClusterView,
  type PodNetworking,
  type Route,
} from '../../../workloads';
import { serveTcp, serveUdp } from './dns';
import { Host } from './host';
import type { PodLink } from './pod-link';
import { sysctl, type Programs } from './programs';
import { RuleTable } from './rule-table';
import { ANY_NODE, DEAD_END, type Routing } from './rules';
import { Connections, RelayingSocketMaker } from './socket-maker';

/** A host, and the Pods that use it. Only a Node has several, and rules of its own. */
interface Member {
  readonly host: Host;
  readonly pods: Set<PodNetworking>;
  readonly table: RuleTable | undefined;
}

const API_PORT = 443;
const API = { ip: GATEWAY_IP, port: API_PORT };
const DNS_PORT = 53;

const SETUP = [
  // Where `/proc/sys` is read-only, the namespace may have inherited the setting.
  `grep -q 1 /proc/sys/net/ipv4/ip_forward || ${sysctl('ip_forward', 1)}`,
  // A refusal that is withheld leaves its client waiting.
  `${sysctl('icmp_ratemask', 0)} || :`,
  'ip -batch -',
];
const LINKS = `link add ${DEAD_END} up type veth peer name unused
link set unused up
address add ${GATEWAY_IP} dev ${DEAD_END}
address add ${NODE_DNS_IP} dev ${DEAD_END}
route add default dev ${DEAD_END}
`;

/** The router's namespace, and the hosts that are attached to it. */
export class Router {
  /** Resolves before its hosts end. */
  readonly ended: Promise<void>;
  readonly #released: Promise<void>;
  readonly #programs: Programs;
  readonly #view: () => ClusterView;
  readonly #maker: RelayingSocketMaker;
  readonly #table: RuleTable;
  readonly #connections = new Connections();
  /** By address. */
  readonly #members = new Map<string, Member>();
  /** The last interface index. It starts high: a link whose ends share an index comes up slowly. */
  #lastIndex = 100;

  constructor(programs: Programs, view: () => ClusterView) {
    this.#programs = programs;
    this.#view = view;
    this.#maker = new RelayingSocketMaker(programs);
    this.#table = new RuleTable(programs, this.#maker.pid, () => ({
      routes: this.#routes(),
      nodeIps: [ANY_NODE, ...view().nodeIps()],
      isolations: view().isolations([...this.#members.keys()]),
    }));
    this.ended = this.#maker.ended;
    this.#released = this.ended.then(async () => {
      this.#connections.destroy();
      await Promise.all([...this.#members.values()].map(({ host }) => host.close()));
    });
  }

  /** Rejects with the complaint of the step that this system forbids. */
  async start(apiAddress: () => string): Promise<void> {
    const maker = this.#maker;
    const connections = this.#connections;
    const lookup: ClusterView['recordsOf'] = (name) => this.#view().recordsOf(name);
    await this.#programs.run(await maker.pid, SETUP, LINKS);
    await this.#table.update();
    await maker.listen(GATEWAY_IP, API_PORT, (each) => connections.relay(each, apiAddress()));
    await maker.listen(GATEWAY_IP, DNS_PORT, (each) => serveTcp(connections.add(each), lookup));
    serveUdp(await maker.bind(GATEWAY_IP, DNS_PORT), lookup);
    serveUdp(await maker.bind(NODE_DNS_IP, DNS_PORT), (name) =>
      /\.(local|arpa)$/.test(name) ? undefined : lookup(name),
    );
  }

  /** Resolves once the current routes are in effect. */
  async update(): Promise<void> {
    const ofNodes = [...this.#members.values()].map(async ({ table, pods }) =>
      table?.update().catch((error: unknown) => {
        // The namespace ends with its last Pod, also during an update.
        if (pods.size > 0) throw error;
      }),
    );
    await Promise.all([this.#table.update(), ...ofNodes]);
  }

  /** Attaches a Pod with the IPv4 address `ip`. */
  async attach(ip: string, networking: PodNetworking): Promise<PodLink> {
    const routerPid = await this.#maker.pid;
    const pod = { ...networking };
    if (ip !== pod.nodeIp && this.#members.has(ip))
      throw new Error(`Another Pod has the address ${ip}.`);
    const { host, pods } = this.#members.get(ip) ?? this.#addHost(routerPid, ip, pod.nodeIp);
    pods.add(pod);
    const connections = new Connections();
    const close = async (): Promise<void> => {
      connections.destroy();
      if (!pods.delete(pod) || pods.size > 0) return;
      this.#members.delete(ip);
      // The next update makes up for one that fails.
      await Promise.allSettled([host.close(), this.update()]);
    };
    const connect = async (port: number, to = ip): Promise<Socket> => {
      const isInside = to === 'localhost' || (ip === pod.nodeIp && /^127\.|^::1$/.test(to));
      const socket = isInside
        ? host.connectInside(to, port)
        : this.connect(to, port).catch((error: unknown) => host.explain(error as Error, port));
      return connections.add(await socket);
    };
    try {
      const [pid] = await Promise.all([host.pid, this.update()]);
      // The view may only now show the Pod, whose first packets need its policies.
      await this.#table.update();
      const ended = host.ended.then(() => void close());
      const apiAddress = `${this.#apiIp()}:${API_PORT}`;
      return { pid, apiAddress, hosts: '', warnings: [], ended, connect, close };
    } catch (error) {
      await close();
      throw error;
    }
  }

  /** Connects to any address of the cluster. */
  async connect(ip: string, port: number): Promise<Socket> {
    return this.#connections.add(await this.#maker.connect(ip, port));
  }

  async close(): Promise<void> {
    await this.#maker.close();
    await this.#released;
  }

  #addHost(routerPid: number, ip: string, nodeIp: string): Member {
    const host = new Host(this.#programs, { routerPid, index: ++this.#lastIndex, ip, nodeIp });
    const routing = (): Routing => ({ routes: this.#ownPorts(ip), nodeIps: [] });
    const table = ip === nodeIp ? new RuleTable(this.#programs, host.pid, routing) : undefined;
    const member = { host, table, pods: new Set<PodNetworking>() };
    this.#members.set(ip, member);
    return member;
  }

  /** The address at which Pods reach the API: its cluster IP if that is IPv4, else the gateway. */
  #apiIp(): string {
    const ip = this.#view().apiIp() ?? '';
    return isIPv4(ip) ? ip : GATEWAY_IP;
  }

  #routes(): readonly Route[] {
    return [
      ...this.#view()
        .apiNodeIps()
        .map((ip) => apiRoute(ip, API_NODE_PORT)),
      ...this.#pods().flatMap((pod) => hostPortsAt(pod.nodeIp, pod)),
      ...this.#serviceRoutes(),
      apiRoute(this.#apiIp(), API_PORT),
    ];
  }

  /** Routes for a Node's traffic to its own host ports and node ports, which skips the router. */
  #ownPorts(nodeIp: string): readonly Route[] {
    const nodePorts = this.#serviceRoutes().filter(({ ip }) => ip === undefined);
    const pods = this.#pods().filter((pod) => pod.nodeIp === nodeIp);
    return [nodeIp, '127.0.0.1'].flatMap((ip) => [
      ...(this.#view().apiNodeIps().includes(nodeIp) ? [apiRoute(ip, API_NODE_PORT)] : []),
      ...pods.flatMap((pod) => hostPortsAt(ip, pod)),
      ...nodePorts.map(({ protocol, port }) => ({
        ip,
        protocol,
        port,
        targets: [{ ip: ANY_NODE, port }],
      })),
    ]);
  }

  /** The routes of Services, without the targets that are simulated Pods and so cannot answer. */
  #serviceRoutes(): readonly Route[] {
    const apiIps = this.#view().apiNodeIps();
    return this.#view()
      .routes()
      .map((route) => ({
        ...route,
        targets: route.targets
          .map((to) =>
            route.protocol === 'TCP' && to.port === API_NODE_PORT && apiIps.includes(to.ip)
              ? { ...to, ...API }
              : to,
          )
          .filter(({ ip }) => this.#members.has(ip) || ip === GATEWAY_IP),
      }));
  }

  #pods(): readonly PodNetworking[] {
    return [...this.#members.values()].flatMap(({ pods }) => [...pods]);
  }
}

function apiRoute(ip: string, port: number): Route {
  return { ip, protocol: 'TCP', port, targets: [API] };
}

function hostPortsAt(ip: string, { hostPorts }: PodNetworking): readonly Route[] {
  return hostPorts.filter((each) => (each.ip ?? ip) === ip).map((each) => ({ ...each, ip }));
}
