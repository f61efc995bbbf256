/**
 * An API server whose one Pod returns its input. The Pod has no process, and only one port, so a
 * damaged command or port number leads nowhere.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect, type AddressInfo } from 'node:net';
import { PassThrough, type Duplex } from 'node:stream';
import type { ClientStreams } from '../../../apiserver/http/streams/pod-access';
import { EMPTY_WORKLOADS } from '../../../apiserver/test-support/controlled-api';
import { TestApi } from '../../../apiserver/test-support/test-api';
import type { Workloads } from '../../../apiserver/workloads';
import { abortable } from '../../../base/async/abortable';
import { NodeHttpsClient, RealClock } from '../../../base/node';
import type { Logger } from '../../../base/ports/logger';
import { listen } from '../../../runtime/library/api/listen';
import { openMemoryStore } from '../../../runtime/api-entry';
import { POD_PATH } from '../pieces/requests';
import { POD_RESPONSE } from '../reached';
import { portNumber } from './port';

const POD = {
  metadata: { name: 'echo' },
  spec: { nodeName: 'node', containers: [{ name: 'main', image: 'echo' }] },
};

/** Resolves with the port. Every request is an administrator's. */
export async function serveEchoPod(logger: Logger): Promise<number> {
  const clock = new RealClock();
  const { kv } = await openMemoryStore();
  const workloads = await standInKubelet();
  const api = new TestApi({ kv, clock, logger, workloads, https: new NodeHttpsClient() });
  await api.server.start();
  const { json } = await api.post('/api/v1/namespaces/default/pods', POD);
  const ready = await api.put(`${POD_PATH}/status`, { ...json, status: { podIP: '198.18.0.5' } });
  if (ready.status !== 200) throw new Error(ready.text);
  return portNumber((await listen(api.server, { clock, logger }, {})).endpoint.url);
}

async function standInKubelet(): Promise<Workloads> {
  const web = createServer((_request, response) => response.end(POD_RESPONSE));
  await once(web.listen(0, '127.0.0.1'), 'listening');
  const dialWeb = async (): Promise<Duplex> => {
    const socket = connect((web.address() as AddressInfo).port, '127.0.0.1');
    await once(socket, 'connect');
    return socket;
  };
  const dialEcho = (port: number): Promise<Duplex> =>
    port === 80 ? Promise.resolve(new PassThrough()) : Promise.reject(new Error('not listening'));
  return {
    ...EMPTY_WORKLOADS,
    runsImage: () => true,
    network: { hasProcess: () => true, connect: dialWeb },
    access: {
      enter: () => ({ attach: echo, exec: (_command, client) => echo(client).then(() => 0) }),
      portsOf: () => dialEcho,
    },
  };
}

async function echo({ stdin, stdout, onResize, signal }: ClientStreams): Promise<void> {
  onResize?.(() => undefined);
  if (stdin === undefined || stdout === undefined) return;
  stdin.pipe(stdout, { end: false });
  await abortable(new Promise((resolve) => stdin.on('end', resolve).on('close', resolve)), signal);
}
