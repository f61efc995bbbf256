/** Starts an in-memory server in the worker thread, and builds the test's handle to it. */
import { ControlClient } from '../admin/api/client';
import {
  checkArgument,
  isRecord,
  rejectExtra,
  required,
  STRING,
} from '../base/arguments/check-fields';
import { ApiClients } from './client/api-access';
import type { TempFolder } from './client/temp-folder';
import { startWatchdog } from './command/watchdog';
import { clockOf } from './control/clock';
import { controlApi } from './control/control-api';
import type { Keelson, WebhookServing } from './keelson';
import { checkUser, encodeOptions, type KeelsonOptions, type WebhookOptions } from './options';
import { ServerThread, type Reservation } from './server-thread';
import type { ServerInfo } from './worker/protocol';

/** One server's place in the thread. */
interface Slot {
  readonly thread: ServerThread;
  readonly id: number;
  readonly log: KeelsonOptions['log'];
}

/**
 * Starts a Kubernetes API on a loopback TLS port, and resolves when it is ready and the manifests
 * are installed. If it rejects, no port, thread or file is left.
 */
export function startKeelson(
  options: KeelsonOptions & { readonly webhooks: true | WebhookOptions },
): Promise<Keelson & { readonly webhooks: WebhookServing }>;
/** Starts a Kubernetes API on a loopback TLS port, and resolves when it is ready. */
export function startKeelson(options?: KeelsonOptions): Promise<Keelson>;
export async function startKeelson(options: KeelsonOptions = {}): Promise<Keelson> {
  const encoded = encodeOptions(options);
  const thread = ServerThread.current();
  return launch(thread, { log: options.log, isFork: false }, (id) =>
    thread.call('start', id, encoded),
  );
}

async function launch(
  thread: ServerThread,
  server: Reservation,
  start: (id: number) => Promise<ServerInfo>,
): Promise<Keelson> {
  const id = thread.reserve(server);
  let info: ServerInfo | undefined;
  try {
    info = await start(id);
    return handleOf({ thread, id, log: server.log }, info);
  } catch (error) {
    if (info !== undefined) await thread.call('stop', id);
    await thread.release(id);
    throw error;
  }
}

function handleOf({ thread, id, log }: Slot, info: ServerInfo): Keelson {
  let stopping: Promise<void> | undefined;
  const checkRunning = (method: string): void => {
    if (stopping !== undefined) {
      throw new Error(`${method}() was called after stop(): this keelson server is stopped`);
    }
    if (thread.failure !== undefined) throw thread.failure;
  };
  const clients = new ApiClients(info.url, checkRunning);
  // As with the files of Pods, none is left if this process is killed.
  const watchdog = info.imageLevel && startWatchdog();
  watchdog?.assign({ temporaryDirectory: clients.folder.path });
  const control = new ControlClient({ url: info.url, tls: info.admin });
  const shutDown = async (): Promise<void> => {
    try {
      for (const text of await thread.call('stop', id)) process.emitWarning(text, 'KeelsonWarning');
    } finally {
      await thread.release(id);
      await clients.close();
      watchdog?.dismiss();
      control.close();
    }
  };
  const stop = (): Promise<void> => (stopping ??= shutDown());
  return {
    ...clients.add('keelson-admin', info.admin),
    ...controlApi(control, checkRunning, () => thread.call('ui', id)),
    clock: clockOf((method) => {
      checkRunning(method);
      return control;
    }),
    webhooks: withCertDir(info.webhooks, clients.folder),
    imageLevel: info.imageLevel,
    loadImage: async (source) => {
      checkRunning('loadImage');
      checkArgument('loadImage', 'source', source, required(STRING));
      return thread.call('loadImage', id, source);
    },
    addUser: async (user) => {
      checkRunning('addUser');
      const tls = await thread.call('addUser', id, checkUser(user));
      checkRunning('addUser');
      return clients.add(user.name, tls);
    },
    snapshot: async () => {
      checkRunning('snapshot');
      return thread.call('snapshot', id);
    },
    reset: async (snapshot) => {
      checkRunning('reset');
      await thread.call('reset', id, snapshotId(snapshot));
    },
    fork: async (...extra: unknown[]) => {
      checkRunning('fork');
      rejectExtra('fork', extra, 'A fork has the options of its original.');
      return launch(thread, { log, isFork: true }, (forkId) => thread.call('fork', forkId, id));
    },
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

function withCertDir(webhooks: ServerInfo['webhooks'], folder: TempFolder): Keelson['webhooks'] {
  if (webhooks === undefined) return undefined;
  folder.write('tls.crt', webhooks.cert);
  folder.write('tls.key', webhooks.key);
  return { ...webhooks, certDir: folder.path };
}

function snapshotId(snapshot: unknown): string | undefined {
  if (snapshot === undefined) return undefined;
  if (isRecord(snapshot) && typeof snapshot['id'] === 'string') return snapshot['id'];
  throw new TypeError('reset: expected no argument, or the result of `await snapshot()`');
}
