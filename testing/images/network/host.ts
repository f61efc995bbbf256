/** A network namespace with one address and a link to the router: a Pod's, or a Node's. */
import { readFile } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { GATEWAY_IP } from '../../../workloads';
import { Holder } from './holder';
import { inNetworkOf, POD_SYSCTLS, shell, sysctl, type Programs } from './programs';
import { groupOf } from './rules';
import { LOOPBACK, SocketMaker } from './socket-maker';

/** Where a host is attached. */
export interface Attachment {
  readonly routerPid: number;
  /** The index of the host's interface in the router. */
  readonly index: number;
  readonly ip: string;
  readonly nodeIp: string;
}

/** How long the process of `connectInside` may idle. On a Node, a restart could fail a probe. */
const IDLE_MS_MAX = { pod: 15_000, node: 3_600_000 };

/** A namespace that a shell holds open. The kernel removes its link and route along with it. */
export class Host extends Holder {
  readonly #programs: Programs;
  readonly #idleMsMax: number;
  #inside: { readonly maker: SocketMaker; readonly idle: NodeJS.Timeout } | undefined;

  constructor(programs: Programs, attachment: Attachment) {
    const script = shell(scriptOf(attachment));
    super(programs, [...programs.inNewHost(attachment.routerPid), ...script]);
    this.#programs = programs;
    this.#idleMsMax = IDLE_MS_MAX[attachment.ip === attachment.nodeIp ? 'node' : 'pod'];
  }

  /** Connects to its loopback interface. That takes a large process, which ends when it is idle. */
  async connectInside(host: string, port: number): Promise<Socket> {
    const pid = await this.pid;
    if (this.#inside === undefined) {
      const maker = new SocketMaker(this.#programs, inNetworkOf(pid));
      this.#inside = { maker, idle: setTimeout(() => void this.#leave(), this.#idleMsMax) };
      void maker.ended.then(() => (this.#inside?.maker === maker ? this.#leave() : undefined));
    }
    this.#inside.idle.refresh();
    return this.#inside.maker.connectFirst(host === 'localhost' ? LOOPBACK : [host], port);
  }

  /** Rethrows the failure of a connection to its address, and names a common cause. */
  async explain(error: Error, port: number): Promise<never> {
    const sockets = await readFile(`/proc/${await this.pid}/net/tcp`, 'utf8').catch(() => '');
    const listener = `0100007F:${port.toString(16).toUpperCase().padStart(4, '0')} 00000000:0000`;
    if (sockets.includes(listener)) error.message += ' (the Pod listens only on 127.0.0.1)';
    throw error;
  }

  override async close(): Promise<void> {
    await super.close();
    await this.#leave();
  }

  async #leave(): Promise<void> {
    const inside = this.#inside;
    this.#inside = undefined;
    clearTimeout(inside?.idle);
    await inside?.maker.close();
  }
}

function scriptOf({ routerPid, index, ip, nodeIp }: Attachment): readonly string[] {
  const link = `pod${index}`;
  const inRouter = [
    `link add ${link} index ${index} type veth peer name eth0 netns $$`,
    `link set ${link} group ${groupOf(nodeIp)} up`,
    `address add ${GATEWAY_IP} dev ${link}`,
    // After a reset, the kernel may not yet have removed the last host with this address.
    `route replace ${ip} dev ${link}`,
  ];
  const inHost = [
    'link set lo up',
    `address add ${ip} dev eth0`,
    'link set eth0 up',
    `route add default via ${GATEWAY_IP} dev eth0 onlink`,
  ];
  return [
    ...POD_SYSCTLS,
    // For host ports on the loopback address.
    ...(ip === nodeIp ? [`${sysctl('conf/all/route_localnet', 1)} || :`] : []),
    `echo "${inRouter.join('\n')}" | nsenter --target ${routerPid} --net ip -batch -`,
    `echo "${inHost.join('\n')}" | ip -batch -`,
    'echo $$',
    'read -r line',
  ];
}
