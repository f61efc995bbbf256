/** One attempt of an exec, HTTP, TCP or gRPC probe. It never leaves the cluster's network. */
import type { Duplex } from 'node:stream';
import { abortable, onAbort } from '../../../base/async/abortable';
import { childSignal } from '../../../base/async/child-signal';
import { callOver, getOver } from '../../../base/http';
import type { Cancel, Clock } from '../../../base/ports/clock';
import type { Container, HTTPGetAction, Probe } from '../../../apiserver/controllers';
import { expand } from '../expansion';
import { portsOf, probedPort } from './container-launch';
import type { ExecAction } from './exec-action';

/** The container that is probed. */
export interface ProbeTarget {
  readonly container: Container;
  /** Appears in the `Host` header and in messages. It is never dialled. */
  readonly podIp: string;
  readonly userAgent: string;
  /** See `PodRuntime`. */
  readonly skipsReadinessDelay?: boolean | undefined;
  readonly connect: (port: number, host?: string) => Promise<Duplex>;
  /** Without it, an exec probe passes. */
  readonly exec?: ExecAction | undefined;
  readonly acceptsAnyStatus?: boolean;
  /** The real clock, not the cluster's: a process needs real time to answer. */
  readonly clock: Clock;
  /** Aborts when the run ends. */
  readonly signal: AbortSignal;
}

const REDIRECTS_MAX = 10;
/**
 * A timeout runs in this many slices: more than the turns that connection, TLS and request take.
 */
const TIMEOUT_SLICES = 20;
/** The values of `grpc.health.v1.HealthCheckResponse.status`. */
const SERVING_STATUSES = ['UNKNOWN', 'SERVING', 'NOT_SERVING', 'SERVICE_UNKNOWN'];

/**
 * Resolves with the cause of the failure, or undefined for a success. Rejects if a command cannot
 * be started, which is neither.
 */
export async function attemptProbe(probe: Probe, target: ProbeTarget): Promise<string | undefined> {
  const { timeoutSeconds = 1 } = probe;
  const { signal, end } = childSignal(target.signal);
  let cancel = end;
  const startTimer = (): void => {
    if (timeoutSeconds < Infinity) cancel = afterSlices(target.clock, timeoutSeconds * 1000, end);
  };
  const host = (probe.httpGet ?? probe.tcpSocket)?.host || undefined;
  const connect = async (port: number): Promise<Duplex> => {
    // A kubelet's `localhost` is the Node's, not the Pod's.
    const socket = await target.connect(port, host === 'localhost' ? '127.0.0.1' : host);
    // The request reports an error; without a listener, a late one would end the server.
    socket.on('error', () => undefined);
    onAbort(signal, () => socket.destroy());
    return socket;
  };
  try {
    if (probe.exec !== undefined) {
      // k8s: the time that the runtime takes to start a command does not count.
      const running = target.exec?.(commandOf(probe, target.container), {
        signal,
        onStart: startTimer,
      });
      return running && (await abortable(running, signal));
    }
    startTimer();
    const podIp = host?.includes(':') ? `[${host}]` : (host ?? target.podIp);
    return await abortable(check(probe, { ...target, podIp, connect }), signal);
  } catch (error) {
    if (probe.exec === undefined) {
      return signal.aborted ? `no answer within ${timeoutSeconds}s` : (error as Error).message;
    }
    if (!signal.aborted) throw error;
    return `command timed out: "${probe.exec.command?.join(' ') ?? ''}" timed out after ${timeoutSeconds}s`;
  } finally {
    cancel();
    end();
  }
}

/**
 * A timeout of which a stall of this process uses up only one slice. With a single timer, a server
 * that is busy starting Pods would fail the probes of healthy containers, and restart them.
 */
function afterSlices(clock: Clock, timeoutMs: number, onTimeout: () => void): Cancel {
  let cancel: Cancel;
  const wait = (slices: number): void => {
    cancel = clock.after(
      timeoutMs / TIMEOUT_SLICES,
      slices === 1 ? onTimeout : () => wait(slices - 1),
    );
  };
  wait(TIMEOUT_SLICES);
  return () => cancel();
}

async function check(probe: Probe, target: ProbeTarget): Promise<string | undefined> {
  const { httpGet, tcpSocket, grpc } = probe;
  const action = httpGet ?? tcpSocket ?? grpc;
  if (action === undefined) return undefined;
  const port = probedPort(target.container, probe);
  if (port === undefined) return `the container has no port named "${action.port}"`;
  if (httpGet !== undefined) return checkHttp(httpGet, port, target);
  const socket = await target.connect(port);
  if (grpc === undefined) return undefined;
  const url = new URL(`http://${target.podIp}:${port}/grpc.health.v1.Health/Check`);
  // The response has one field, a small number, which is left out if it is 0.
  const [, status = 0] = await callOver(socket, url, healthRequest(grpc.service));
  const name = SERVING_STATUSES[status] ?? String(status);
  return name === 'SERVING' ? undefined : `service unhealthy (responded with "${name}")`;
}

/** k8s: only the variables that are written in the spec are expanded. */
function commandOf({ exec }: Probe, { env = [] }: Container): readonly string[] {
  const variables = new Map(env.map(({ name, value = '' }) => [name, value]));
  return (exec?.command ?? []).map((word) => expand(word, variables));
}

/** Encodes a gRPC `HealthCheckRequest`: field 1, a string, with its length as a varint. */
function healthRequest(service = ''): Uint8Array {
  const name = Buffer.from(service);
  const head = [0x0a];
  let rest = name.length;
  for (; rest >= 0x80; rest >>>= 7) head.push((rest & 0x7f) | 0x80);
  return Buffer.concat([Buffer.from([...head, rest]), name]);
}

/** k8s: a redirect that is not followed counts as a success. */
async function checkHttp(
  { scheme = 'HTTP', path = '/', httpHeaders = [] }: HTTPGetAction,
  firstPort: number,
  { container, podIp, userAgent, connect, acceptsAnyStatus }: ProbeTarget,
): Promise<string | undefined> {
  const given = new Map<string, string>();
  for (const { name, value } of httpHeaders) {
    const known = given.get(name.toLowerCase());
    given.set(name.toLowerCase(), known === undefined ? value : `${known}, ${value}`);
  }
  const headers = { 'user-agent': userAgent, accept: '*/*', ...Object.fromEntries(given) };
  let url = new URL(`${scheme}://${podIp}:${firstPort}/${path.replace(/^\//, '')}`);
  for (let redirects = 0; redirects < REDIRECTS_MAX; redirects++) {
    const { status, location } = await getOver(await connect(portOf(url)), url, headers);
    if (status >= 400 && acceptsAnyStatus === true) return undefined;
    if (status < 200 || status >= 400) return `HTTP probe failed with statuscode: ${status}`;
    if (status < 300 || location === undefined) return undefined;
    url = new URL(location, url);
    if (url.hostname !== podIp || !portsOf(container).includes(portOf(url))) return undefined;
  }
  return `stopped after ${REDIRECTS_MAX} redirects`;
}

function portOf({ port, protocol }: URL): number {
  return Number(port || (protocol === 'https:' ? 443 : 80));
}
