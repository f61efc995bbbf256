/** Without the cluster's network, a Pod has a loopback interface and the API server. */
import { isIPv4, type AddressInfo, type Socket } from 'node:net';
import { SERVICE_NAMES } from '../../../setup/pki/profiles';
import type { PodLink } from './pod-link';
import { POD_SYSCTLS, type Programs } from './programs';
import { Connections, LOOPBACK, SocketMaker } from './socket-maker';

/** Where the Pod reaches the API server at port 443. Connections to the Pod do not use it. */
const API_HOST = '127.0.0.2';

/** Needs only bubblewrap and `nsenter`. With iproute2, the Pod also has the address `ip`. */
export async function openLonePod(
  programs: Programs,
  apiAddress: () => string,
  ip = '',
): Promise<PodLink> {
  const maker = new SocketMaker(programs, programs.inNewNetwork);
  const connections = new Connections();
  const relay = (socket: Socket): void => connections.relay(socket, apiAddress());
  try {
    const pid = await maker.pid;
    const addresses = isIPv4(ip) ? [`ip address add ${ip} dev lo || :`] : [];
    await programs.run(pid, [...POD_SYSCTLS, ...addresses]);
    const https = await maker.listen(API_HOST, 443, relay);
    const api = await maker.listen('127.0.0.1', 0, relay);
    return {
      pid,
      apiAddress: `127.0.0.1:${(api.address() as AddressInfo).port}`,
      hosts: `${API_HOST}\t${SERVICE_NAMES.join(' ')}\n`,
      warnings: [],
      ended: maker.ended.then(() => connections.destroy()),
      vacate: (ports) => {
        if (ports.includes(443)) https.close();
      },
      connect: async (port) => connections.add(await maker.connectFirst([...LOOPBACK, ip], port)),
      close: () => maker.close(),
    };
  } catch (error) {
    await maker.close();
    throw error;
  }
}
