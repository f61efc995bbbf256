/** `kind export logs`: the server's log, and those of containers where a kubelet keeps them. */
import { copyFileSync, createWriteStream, mkdirSync, readdirSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import type { Pod } from '../../apiserver/controllers';
import { CommandError } from '../../base/failure';
import { sendRequest } from '../../base/node/network/http-request';
import { findControlTarget } from '../../admin/api/target';
import type { KindCluster } from './cluster';

const IDLE_TIMEOUT_MS = 30_000;

/** Writes `keelson.log` and any audit logs, even if the server has died. */
export function exportServerLog({ paths }: KindCluster, directory: string): void {
  mkdirSync(directory, { recursive: true });
  copyFileSync(join(paths.logs, 'up.log'), join(directory, 'keelson.log'));
  for (const name of readdirSync(paths.logs).filter((each) => each.startsWith('audit')))
    copyFileSync(join(paths.logs, name), join(directory, name));
}

/** Writes `NODE/pods/NAMESPACE_POD_UID/CONTAINER/RESTARTS.log`. */
export async function exportPodLogs({ paths }: KindCluster, directory: string): Promise<void> {
  const { url, tls } = findControlTarget({ dataDir: paths.root });
  const get = (path: string): Promise<IncomingMessage> =>
    sendRequest({ ...tls, url: `${url}/api/v1/${path}`, idleTimeoutMs: IDLE_TIMEOUT_MS });
  const list = (await json(await get('pods'))) as { items?: readonly Pod[]; message: string };
  if (list.items === undefined) throw new CommandError(`cannot list the Pods: ${list.message}`);
  for (const { route, folder, run } of list.items.flatMap(logsOf)) {
    const response = await get(route);
    // A container that has not started has no log.
    if (response.statusCode !== 200) response.resume();
    else {
      mkdirSync(join(directory, folder), { recursive: true });
      await pipeline(response, createWriteStream(join(directory, folder, `${run}.log`)));
    }
  }
}

function logsOf({ metadata, spec, status }: Pod): { route: string; folder: string; run: number }[] {
  const { namespace = '', name: pod, uid } = metadata;
  const statuses = [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])];
  return [...(spec.initContainers ?? []), ...spec.containers].flatMap(({ name }) => {
    const run = statuses.find((each) => each.name === name)?.restartCount ?? 0;
    const route = `namespaces/${namespace}/pods/${pod}/log?container=${name}&timestamps=true`;
    const folder = join(spec.nodeName ?? '', 'pods', `${namespace}_${pod}_${uid}`, name);
    const previous = { route: `${route}&previous=true`, folder, run: run - 1 };
    return [{ route, folder, run }, ...(run > 0 ? [previous] : [])];
  });
}
