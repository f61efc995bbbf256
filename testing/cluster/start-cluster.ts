/** Starts a cluster of processes from a worker thread, and builds the test's handle to it. */
import { ControlClient } from '../../admin/api/client';
import { checkFields, DURATION, rejectExtra } from '../../base/arguments/check-fields';
import { ApiClients } from '../client/api-access';
import { controlApi } from '../control/control-api';
import { checkUser } from '../options';
import { KitThread } from '../kit-thread';
import type { Cluster } from './cluster';
import type { ClusterHost, ClusterInfo } from './cluster-host';
import { checkClusterOptions, type ClusterOptions } from './options';

type Thread = KitThread<ClusterHost>;

/**
 * Starts what `keelson up` does, on free loopback ports, and resolves when it is ready. If it
 * rejects, no process, thread or temporary file is left.
 */
export async function startCluster(options: ClusterOptions = {}): Promise<Cluster> {
  checkClusterOptions(options);
  if (process.platform === 'win32') {
    throw new Error('startCluster needs Linux or macOS. On Windows, use startKeelson.');
  }
  const thread: Thread = new KitThread('kit-cluster');
  try {
    return handleOf(thread, await thread.call('start', JSON.stringify(options)));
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
  const clients = new ApiClients(info.url, checkRunning);
  const control = new ControlClient({ url: info.apiServerUrls[0] ?? info.url, tls: info.admin });
  const stop = (): Promise<void> =>
    (stopping ??= stopThread(thread).finally(async () => {
      await clients.close();
      control.close();
    }));
  const action =
    (name: Parameters<ClusterHost['act']>[0]) =>
    async (member: string, ...extra: unknown[]) => {
      checkRunning(name);
      rejectExtra(name, extra, 'Call it once for each member.');
      await thread.call('act', name, memberName(name, member));
    };
  return {
    ...clients.add('keelson-admin', info.admin),
    ...controlApi(control, checkControl, () => thread.call('ui')),
    dataDir: info.dataDir,
    replicas: info.replicas,
    apiservers: info.apiservers,
    addUser: async (user) => {
      checkRunning('addUser');
      checkUser(user);
      return clients.add(user.name, await thread.call('addUser', user));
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
      await thread.call('restart', memberName('restart', member), options.timeoutMs);
    },
    pause: action('pause'),
    resume: action('resume'),
    partition: async (given, ...extra: unknown[]) => {
      checkRunning('partition');
      rejectExtra('partition', extra, 'Pass several members as one array.');
      const members = [given].flat().map((member) => memberName('partition', member));
      await thread.call('partition', members);
    },
    heal: async (...extra: unknown[]) => {
      checkRunning('heal');
      rejectExtra('heal', extra, 'It heals all members. For one, call restart() or resume().');
      await thread.call('heal');
    },
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

function memberName(method: string, member: unknown): string {
  if (typeof member === 'string') return member;
  throw new TypeError(`${method}: expected a member's name, such as \`await cluster.leader()\``);
}
