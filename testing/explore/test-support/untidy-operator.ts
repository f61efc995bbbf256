/**
 * A correct operator with the habits of real ones, which its arguments select. It sets the
 * condition `Ready` on each Site, and keeps a ConfigMap for it.
 *
 * - `batch` writes a count to the status 400 ms after the rest.
 * - `bootstrap` watches at once, but works and serves only after a pause.
 * - `race` ends with another value in every second start after the first three.
 * - `timer` adds a value after 2.2 s, and after a 500 it retries only later than that.
 * - `witness` notes in the status whether it got there within 140 ms, as if a Pod still ran then.
 * - `eager` says that it is ready before it works.
 * - `install` creates a ConfigMap with a random value at its first start.
 * - `port` listens on the port in the variable `PORT`.
 * - `laggard` is busy for 6 s at its first start as job 2, as on an overloaded machine.
 *
 * With `forgetful` it has a bug: only the process that created the ConfigMap sets the condition.
 */
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { createServer as createPlainServer, type RequestListener } from 'node:http';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { call, get, inform } from './kube-client';

/** A Pod is called at its own address. */
const HOST = process.env['KUBECONFIG'] === undefined ? '0.0.0.0' : '127.0.0.1';
const SITES = '/apis/example.com/v1/namespaces/default/sites';
const MAPS = '/api/v1/namespaces/default/configmaps';

const { env } = process;
const has = (habit: string): boolean => process.argv.includes(habit);
const data: Record<string, string> = {};
const created = new Set<string>();
let isWorking = false;
let queue = Promise.resolve();

function enqueue(name: string): void {
  queue = queue.then(() =>
    reconcile(name).catch(() => void setTimeout(enqueue, has('timer') ? 2400 : 20, name)),
  );
}

async function reconcile(name: string): Promise<void> {
  const site = await get(`${SITES}/${name}`);
  const map = await get(`${MAPS}/${name}`);
  if (site === undefined) return;
  const startMs = performance.now();
  if (map === undefined) await call('POST', MAPS, { metadata: { name }, data });
  else if (map.data?.['late'] !== data['late'])
    await call('PUT', `${MAPS}/${name}`, { ...map, data });
  if (map === undefined) created.add(name);
  if (has('forgetful') && !created.has(name)) return;
  const conditions = [{ type: 'Ready', status: 'True' }];
  if (site.status === undefined) {
    const wasInTime = !has('witness') || (map === undefined && performance.now() - startMs < 140);
    await call('PUT', `${SITES}/${name}/status`, { ...site, status: { conditions, wasInTime } });
  } else if (has('batch') && site.status['count'] === undefined) {
    await sleep(400);
    await call('PUT', `${SITES}/${name}/status`, { ...site, status: { conditions, count: 1 } });
  }
}

const admit: RequestListener = (incoming, response) => {
  void json(incoming).then((review) => {
    const { uid } = (review as { request: { uid: string } }).request;
    response.setHeader('content-type', 'application/json');
    response.end(JSON.stringify({ ...(review as object), response: { uid, allowed: true } }));
  });
};

function serve(): void {
  const folder = env['KEELSON_WEBHOOK_CERT_DIR'];
  if (folder === undefined) return;
  const [cert, key] = ['tls.crt', 'tls.key'].map((file) => readFileSync(join(folder, file)));
  createServer({ cert, key }, admit).listen(Number(env['KEELSON_WEBHOOK_PORT']), HOST);
}

async function main(): Promise<void> {
  if (has('laggard') && env['KEELSON_JOB'] === '2' && !existsSync('lagged')) {
    appendFileSync('lagged', '');
    while (performance.now() < 6000);
  }
  if (has('race')) {
    appendFileSync('starts', '.');
    const { length } = readFileSync('starts');
    data['winner'] = length > 3 && length % 2 === 0 ? 'b' : 'a';
  }
  if (has('timer')) {
    setTimeout(() => {
      data['late'] = 'yes';
      enqueue('a');
    }, 2200);
  }
  createPlainServer((_, response) =>
    response.writeHead(isWorking || has('eager') ? 200 : 503).end(),
  ).listen(Number(env[has('port') ? 'PORT' : 'KEELSON_PORT']), HOST);
  if (has('install')) {
    const install = {
      metadata: { name: 'install' },
      data: { id: String(process.hrtime.bigint()) },
    };
    while ((await get(`${MAPS}/install`)) === undefined)
      await call('POST', MAPS, install).catch(() => undefined);
  }
  if (has('bootstrap')) queue = sleep(900);
  await inform(SITES, (before, after) => enqueue((after ?? before)?.metadata.name ?? ''));
  await queue;
  isWorking = true;
  serve();
}

void main();
