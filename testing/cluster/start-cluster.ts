/** Starts a cluster of processes from a worker thread, and builds the test's handle to it. */
import { ControlClient } from '../../admin/api/client';
import { checkFields, DURATION, rejectExtra } from '../../base/arguments/check-fields';
import { assert } from '../../base/assert';
import { abortable } from '../../base/async/abortable';
import { ApiClients } from '../client/api-access';
import { controlApi } from '../control/control-api';
import { checkUser } from '../options';
import { KitThread } from '../kit-thread';
import type { Cluster } from './cluster';
import type { ClusterHost, ClusterInfo } from './cluster-host';
import { LiveServer } from './live-server';
import { checkClusterOptions, type ClusterOptions } from './options';

type Thread = KitThread<ClusterHost>;

/**
 * Starts what `keelson up` does, on free loopback ports, and resolves when it is ready. If it
 * rejects, no process, thread or temporary file is left.
 */
export async function startCluster(options: ClusterOptions = {}): Promise<Cluster> {
  const { signal, ...checked } = checkClusterOptions(options);
  if (process.platform === 'win32') {
    throw new Error('startCluster needs Linux or macOS. On Windows, use startKeelson.');
  }
  signal?.throwIfAborted();
  const thread: Thread = new KitThread('kit-cluster');
  try {
    return handleOf(thread, await abortable(thread.call('start', JSON.stringify(checked)), signal));
  } catch (error) {
    await stopThread(thread);
    throw error;
  }
}

function stopThread(thread: Thread): Promise<void> {
  return thread.call('stop').finally(() => thread.exit());
}

function handleOf(thread: Thread, info: ClusterInfo): Cluster {
  let stopping: Promise<void> | undefined;
  const checkRunning = (method: string): void => {
    if (stopping === undefined) return;
    throw new Error(`${method}() was called after stop(): this keelson cluster is stopped`);
  };
  const checkControl = (method: string): void => {
    checkRunning(method);
    if (!method.startsWith('faults.') || info.apiServerUrls.length <= 1) return;
    throw new Error(`${method}() requires a single API server: each one has its own faults`);
  };
  const live = liveServerOf(thread, info);
  const clients = new ApiClients(info.url, checkRunning, () => live.url);
  const stop = (): Promise<void> =>
    (stopping ??= stopThread(thread).finally(async () => {
      await clients.close();
      live.close();
    }));
  const action =
    (name: Parameters<ClusterHost['act']>[0]) =>
    async (member: string, ...extra: unknown[]) => {
      checkRunning(name);
      rejectExtra(name, extra, 'Call it once for each member.');
      const victim = memberName(name, member);
      await live.during(() => thread.call('act', name, victim), name === 'resume' ? '' : victim);
    };
  return {
    ...clients.add('keelson-admin', info.admin),
    ...controlApi(live, checkControl, () => thread.call('ui')),
    dataDir: info.dataDir,
    replicas: info.replicas,
    apiservers: info.apiservers,
    addUser: async (user) => {
      checkRunning('addUser');
      const checked = checkUser(user);
      return clients.add(checked.name, await thread.call('addUser', checked));
    },
    leader: async (options = {}) => {
      checkRunning('leader');
      checkFields('leader', options, { timeoutMs: DURATION });
      return thread.call('leader', options.timeoutMs);
    },
    kill: action('kill'),
    restart: async (member, options = {}) => {
      checkRunning('restart');
      checkFields('restart', options, { timeoutMs: DURATION });
      const victim = memberName('restart', member);
      await live.during(() => thread.call('restart', victim, options.timeoutMs), victim);
    },
    pause: action('pause'),
    resume: action('resume'),
    partition: async (given, ...extra: unknown[]) => {
      checkRunning('partition');
      rejectExtra('partition', extra, 'Pass several members as one array.');
      const members = [given].flat().map((member) => memberName('partition', member));
      await live.during(() => thread.call('partition', members));
    },
    heal: async (...extra: unknown[]) => {
      checkRunning('heal');
      rejectExtra('heal', extra, 'It heals all members. For one, call restart() or resume().');
      await live.during(() => thread.call('heal'));
    },
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

function liveServerOf(thread: Thread, info: ClusterInfo): LiveServer {
  const [first, ...others] = info.apiServerUrls.map((url, i) => ({
    name: info.apiservers[i] ?? '',
    url,
    control: new ControlClient({ url, tls: info.admin }),
  }));
  assert(first !== undefined, 'the cluster has an API server');
  return new LiveServer([first, ...others], () => thread.call('liveApiServers'));
}

function memberName(method: string, member: unknown): string {
  if (typeof member === 'string') return member;
  throw new TypeError(`${method}: expected a member's name, such as \`await cluster.leader()\``);
}
