/** Gives the Pods of one server their networks. It starts nothing before the first Pod. */
import { isIPv4, type Socket } from 'node:net';
import {
  GATEWAY_IP,
  type ClusterNetwork,
  type ClusterView,
  type PodIdentity,
} from '../../../workloads';
import type { Caller } from '../environment';
import { openLonePod } from './lone-pod';
import type { PodLink } from './pod-link';
import { Programs } from './programs';
import { Router } from './router';

const SHORTAGE = /EAGAIN|E[MN]FILE|ENOMEM|fork|temporarily|allocate memory/;

/** Implements {@link ClusterNetwork}. */
export class ServerNetwork implements ClusterNetwork {
  readonly #programs: Programs;
  readonly #apiAddress: () => string;
  #view: ClusterView = {
    apiIp: () => undefined,
    apiNodeIps: () => [],
    nodeIps: () => [],
    routes: () => [],
    isolations: () => [],
    recordsOf: () => undefined,
  };
  /** The router, or why this system cannot have one. */
  #router: Promise<Router | string> | undefined;

  /** Pods reach the API server, at the `host:port` of `apiAddress`, through a relay. */
  constructor(caller: Caller, apiAddress: () => string, systemFolders?: readonly string[]) {
    this.#programs = new Programs(caller, systemFolders);
    this.#apiAddress = apiAddress;
  }

  async follow(view: ClusterView): Promise<void> {
    this.#view = view;
    const router = await this.#router;
    if (router instanceof Router) await router.update();
  }

  /** Opens the network namespace of a Pod. */
  async join({ ip = '', networking }: Pick<PodIdentity, 'ip' | 'networking'>): Promise<PodLink> {
    if (networking === undefined) return openLonePod(this.#programs, this.#apiAddress, ip);
    // Any user who can write a Pod's status chooses its address, which goes into scripts.
    const isUsable = isIPv4(ip) && !/^(0|127)\./.test(ip) && ip !== GATEWAY_IP;
    const router = isUsable ? await (this.#router ??= this.#open()) : `"${ip}" cannot be routed`;
    if (router instanceof Router) return router.attach(ip, networking);
    const warning = `The Pod reaches the API server, but no other Pod, Service or DNS: ${router}`;
    return { ...(await openLonePod(this.#programs, this.#apiAddress, ip)), warnings: [warning] };
  }

  /** Connects to a Pod, a Service, a node port or a host port. */
  async connect(ip: string, port: number): Promise<Socket> {
    const router = (await this.#router) ?? 'no Pod has a process';
    if (router instanceof Router) return router.connect(ip, port);
    throw new Error(`dial tcp ${ip}:${port}: ${router}`);
  }

  /** To be called once all Pods have ended. */
  async close(): Promise<void> {
    const router = await this.#router;
    if (router instanceof Router) await router.close();
  }

  /** Starts the router, or says why not. Only a failure that recurs unchanged can be permanent. */
  async #open(lastFailure?: string): Promise<Router | string> {
    const { missing } = this.#programs;
    if (missing.length > 0) return `install ${missing.join(' and ')}`;
    const router = new Router(this.#programs, () => this.#view);
    try {
      await router.start(this.#apiAddress);
    } catch (error) {
      await router.close();
      const { message } = error as Error;
      if (lastFailure === undefined) return this.#open(message);
      if (message !== lastFailure || SHORTAGE.test(message)) this.#router = undefined;
      return `the network could not be set up (${message})`;
    }
    // If it is killed, its containers end too, and their restart opens another.
    void router.ended.then(() => (this.#router = undefined));
    return router;
  }
}
