/** Clients that open more connections to one server than it has descriptors, and keep them idle. */
import { connect as connectHttp2 } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { connect as connectTls, createSecureContext } from 'node:tls';
import type { TlsEndpoint } from '../harness/running-cluster';
import { pause } from './notebook';
import { several } from './workload';

const CONNECTIONS_PER_STEP = 50;
const STEP_MS = 50;
/** More handshakes at a time would stall the other clients of this process. */
const HANDSHAKES_MAX = 4;

/**
 * Opens `count` TCP connections within seconds, and then turns as many as time allows into
 * authenticated HTTP/2 sessions. The server may refuse any. The result closes them all.
 */
export function flood({ url, tls }: TlsEndpoint, count: number): () => Promise<void> {
  const { hostname: host, port } = new URL(url);
  const secureContext = createSecureContext(tls);
  const sockets: Socket[] = [];
  let isRunning = true;
  let greeted = 0;
  const greet = (socket: Socket): Promise<void> =>
    new Promise((resolve) => {
      const options = { socket, host, servername: tls.servername, ALPNProtocols: ['h2'] };
      const createConnection = (): Socket => connectTls({ ...options, secureContext });
      socket.once('close', () => resolve());
      connectHttp2(url, { createConnection }, () => resolve()).on('error', () => resolve());
    });
  const greetEach = async (): Promise<void> => {
    while (isRunning && greeted < sockets.length) {
      const socket = sockets[greeted++];
      if (socket?.readyState === 'open') await greet(socket);
    }
  };
  const run = async (): Promise<void> => {
    while (isRunning && sockets.length < count) {
      const open = (): Socket => connect(Number(port), host).on('error', () => undefined);
      sockets.push(...several(CONNECTIONS_PER_STEP, open));
      await pause(STEP_MS);
    }
    await Promise.all(several(HANDSHAKES_MAX, greetEach));
  };
  const running = run();
  // The caller awaits it later; it must not be an unhandled rejection before that.
  running.catch(() => undefined);
  return () => {
    isRunning = false;
    for (const socket of sockets) socket.destroy();
    return running;
  };
}
