/** The real kube-apiserver and etcd from PATH, on loopback, without a controller manager. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { Agent, request as httpsRequest } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSigningKey, publicKeyOf, systemCode } from '../../../base/node';
import { GUARD, startEtcd } from '../../etcd/etcd-process';
import { freePorts, waitFor } from '../../harness/processes';
import { writeFrontProxy } from './front-proxy';
import { headersOf, ISSUER, readText, USERS } from './server';
import type { Request, Response, Server } from './server';

const LOG_TAIL_LENGTH = 2000;
const ADMISSION_V1 = 'admissionregistration.k8s.io/v1';

/** Such as `1.34.3`; undefined if there is no kube-apiserver on PATH. */
export function referenceVersion(): string | undefined {
  const { error, stdout } = spawnSync('kube-apiserver', ['--version'], { encoding: 'utf8' });
  return error === undefined ? /\d+\.\d+\.\d+/.exec(stdout)?.[0] : undefined;
}

/** Starts an empty server with these feature gates enabled, and resolves when it is ready. */
export async function startReference(featureGates: readonly string[]): Promise<Server> {
  const etcd = await startEtcd('etcd');
  const [port = 0] = await freePorts(1);
  const directory = mkdtempSync(join(tmpdir(), 'keelson-kube-apiserver-'));
  const hasBetaPolicies = featureGates.includes('MutatingAdmissionPolicy');
  const flags = [
    `--etcd-servers=${etcd.url}`,
    `--secure-port=${port}`,
    `--feature-gates=${featureGates.map((gate) => `${gate}=true`).join(',')}`,
    '--bind-address=127.0.0.1',
    '--advertise-address=127.0.0.1',
    '--endpoint-reconciler-type=none',
    '--authorization-mode=RBAC',
    '--service-cluster-ip-range=10.96.0.0/12',
    '--allow-privileged',
    // A Service then resolves to its endpoints, so no cluster IP is ever dialled.
    '--enable-aggregator-routing',
    // Its controller would write FlowSchema conditions between two steps.
    '--enable-priority-and-fairness=false',
    ...(hasBetaPolicies ? [`--runtime-config=${ADMISSION_V1}beta1=true`] : []),
    ...writeCredentials(directory),
    ...(await writeFrontProxy(directory)),
  ];
  const guard = spawn('sh', ['-c', GUARD, directory, 'kube-apiserver', ...flags], {
    stdio: ['pipe', 'ignore', 'pipe'],
  });
  const exited = once(guard, 'exit');
  let log = '';
  guard.stderr.on('data', (chunk) => (log = (log + String(chunk)).slice(-LOG_TAIL_LENGTH)));
  const agent = new Agent({ keepAlive: true, rejectUnauthorized: false });
  const server: Server = {
    send: (request) => {
      const isBeta = hasBetaPolicies && request.path.includes('/mutatingadmissionpolic');
      return (isBeta ? sendAsBeta : send)(agent, port, request).catch(asPanic);
    },
    async close() {
      agent.destroy();
      guard.stdin.end();
      await exited;
      await etcd.close();
    },
  };
  try {
    await waitFor('kube-apiserver is ready', async () => {
      const ready = await server.send({ method: 'GET', path: '/readyz', headers: {}, body: '' });
      if (ready.code !== 200) throw new Error(ready.text);
    });
    return server;
  } catch (error) {
    await server.close();
    throw new Error(`kube-apiserver did not start. Its log ends with:\n${log}`, { cause: error });
  }
}

/** Writes the key and token files, and returns the flags that name them. */
function writeCredentials(directory: string): readonly string[] {
  const keyFile = join(directory, 'service-account.key');
  const tokenFile = join(directory, 'tokens.csv');
  const rows = USERS.map(({ name, uid, groups }) => [name, name, uid, ...groups].join(','));
  const key = createSigningKey();
  writeFileSync(keyFile, key);
  writeFileSync(`${keyFile}.pub`, publicKeyOf(key));
  writeFileSync(tokenFile, rows.join('\n'));
  return [
    `--cert-dir=${directory}`,
    `--token-auth-file=${tokenFile}`,
    `--service-account-key-file=${keyFile}.pub`,
    `--service-account-signing-key-file=${keyFile}`,
    `--service-account-issuer=${ISSUER}`,
  ];
}

/** A panic in a handler closes the connection, and the server goes on. */
function asPanic(error: unknown): Response {
  if (systemCode(error) !== 'ECONNRESET') throw error;
  return { code: 500, warnings: [], text: 'kube-apiserver closed the connection' };
}

/** Before 1.36, mutating policies have the same fields under v1beta1. */
async function sendAsBeta(agent: Agent, port: number, request: Request): Promise<Response> {
  const beta = `${ADMISSION_V1}beta1`;
  const response = await send(agent, port, {
    ...request,
    path: request.path.replace(ADMISSION_V1, beta),
    body: request.body.replaceAll(ADMISSION_V1, beta),
  });
  return { ...response, text: response.text.replaceAll(beta, ADMISSION_V1) };
}

async function send(agent: Agent, port: number, request: Request): Promise<Response> {
  const { method, path, body } = request;
  const headers = { ...headersOf(request), 'content-length': Buffer.byteLength(body) };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const options = { agent, host: '127.0.0.1', port, method, path, headers };
    httpsRequest(options, resolve).on('error', reject).end(body);
  });
  return {
    code: response.statusCode ?? 0,
    warnings: response.headersDistinct['warning'] ?? [],
    text: await readText(response, request),
  };
}
