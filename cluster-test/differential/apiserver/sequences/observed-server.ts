/** A server process that is reached over HTTP/2, with its watches and its audit log. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { objectsAt } from '../../../../apiserver/machinery/fields';
import { waitFor } from '../../../fault-injection/harness/processes';
import { Workspace } from '../../../launch/workspace';
import type { Sample } from '../cases/samples';
import { Connection, type Endpoint } from '../reads/connection';
import { runKeelsonUp, type ServerKind } from '../servers/keelson-up';
import { startReference, type ReferenceBinary } from '../servers/reference';
import { headersOf, USERS, type Request, type Response, type Server } from '../servers/server';
import { AUDIT_POLICY, AUDITED_USERS, AuditLog } from './audit-log';
import { EventLog } from './event-log';

const ALL_USERS = [
  ...USERS,
  ...AUDITED_USERS.map((name) => ({ name, uid: name, groups: ['system:masters'] })),
] as const;

/** A running server. */
export class ObservedServer implements Server {
  readonly connection: Connection;
  readonly audit: AuditLog;
  readonly #endpoint: Endpoint;
  readonly #stop: () => Promise<unknown>;
  readonly #eventLogs = new Map<string, Promise<EventLog>>();

  constructor(endpoint: Endpoint, workspace: Workspace, stop = (): unknown => undefined) {
    this.connection = new Connection({ ...endpoint, token: USERS[0].name });
    this.#endpoint = endpoint;
    this.audit = new AuditLog(join(workspace.directory, 'audit.log'));
    this.#stop = () => Promise.all([stop(), workspace.close()]);
  }

  async send(request: Request): Promise<Response> {
    const isKnown = ALL_USERS.some(
      ({ name }) => headersOf(request)['authorization'] === `Bearer ${name}`,
    );
    if (isKnown) return this.#sendOn(this.connection, request);
    // kube-apiserver closes a connection after a failed authentication.
    const own = new Connection(this.#endpoint, 1);
    return this.#sendOn(own, request).finally(() => own.close());
  }

  async #sendOn(connection: Connection, request: Request): Promise<Response> {
    const { method, path, bytes = request.body } = request;
    const sent = connection.request(method, path, headersOf(request), bytes);
    const stream = await sent.catch((error: unknown) => {
      if (!String(error).includes('NGHTTP2_INTERNAL_ERROR')) throw error;
    });
    // A panic in a handler resets the stream, and the server goes on.
    if (stream === undefined) return { code: 500, warnings: [], text: 'the stream was reset' };
    await stream.ended;
    const { code, warnings, text } = stream;
    return { code, text, warnings: warnings.split(/, (?=299 - )/).filter((each) => each !== '') };
  }

  /** Creates the CRDs of the samples, and waits until they are served. */
  async install(samples: readonly Sample[]): Promise<void> {
    const custom = samples.filter(({ prerequisites }) => prerequisites.length > 0);
    for (const { prerequisites, collectionPath, resource } of custom) {
      const { path = '', body } = prerequisites[0] ?? {};
      await this.connection.json(path, 'POST', body);
      const prefix = collectionPath.split('/').slice(0, 4).join('/');
      await waitFor(`${resource} are served`, async () => {
        const served = objectsAt(await this.connection.json(prefix), 'resources');
        if (!served.some((each) => each['name'] === resource)) throw new Error('not yet');
        await this.connection.json(`${prefix}/${resource}`);
      });
    }
  }

  /** The log of a collection's events. Its watch starts at the first call. */
  eventsOf(collectionPath: string): Promise<EventLog> {
    const path = collectionPath.replace('/namespaces/$NS', '');
    return this.#eventLogs.getOrInsertComputed(path, () =>
      new EventLog(this.connection, path).start(),
    );
  }

  async close(): Promise<void> {
    for (const log of await Promise.allSettled(this.#eventLogs.values())) {
      if (log.status === 'fulfilled') log.value.close();
    }
    this.audit.close();
    this.connection.close();
    await this.#stop();
  }
}

/** Writes the policy and an empty log, and returns the flags that both programs take. */
function auditFlags({ directory }: Workspace): readonly string[] {
  writeFileSync(join(directory, 'policy.json'), AUDIT_POLICY);
  writeFileSync(join(directory, 'audit.log'), '');
  return [
    `--audit-policy-file=${join(directory, 'policy.json')}`,
    `--audit-log-path=${join(directory, 'audit.log')}`,
    '--audit-log-maxsize=100000',
  ];
}

/** Starts the real kube-apiserver. */
export async function observeReference(
  { command }: ReferenceBinary,
  flags: readonly string[] = [],
): Promise<ObservedServer> {
  const workspace = new Workspace('audit');
  const server = await startReference([], command, {
    users: ALL_USERS,
    flags: [
      ...auditFlags(workspace),
      '--api-audiences=https://kubernetes.default.svc.cluster.local',
      '--max-requests-inflight=0',
      '--max-mutating-requests-inflight=0',
      ...flags,
    ],
  });
  return new ObservedServer(server.endpoint, workspace, () => server.close());
}

/** Starts `keelson up`. */
export async function observeKeelson(
  kubernetesVersion: string,
  kind: ServerKind,
  flags: readonly string[] = [],
): Promise<ObservedServer> {
  const workspace = new Workspace('sequences');
  const { url, authority } = await runKeelsonUp(workspace, {
    kind,
    features: { kubernetesVersion },
    users: ALL_USERS,
    flags: [...auditFlags(workspace), ...flags],
  });
  return new ObservedServer({ url, tls: { ca: authority } }, workspace);
}
