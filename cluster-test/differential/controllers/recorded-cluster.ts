/** An in-memory server, with a record of every revision of the objects that workloads involve. */
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import * as kinds from '../../../apiserver/controllers';
import {
  asStored,
  Client,
  collectionPath,
  type StoredObject,
} from '../../../apiserver/controllers';
import { PATCH_TYPES } from '../../../apiserver/loopback';
import { textAt } from '../../../apiserver/machinery/fields';
import type { Json, KubernetesObject } from '../../../apiserver/machinery/object';
import { ApiError } from '../../../apiserver/machinery/status';
import type { ApiAccess } from '../../../testing';

/** ReplicationControllers. */
export const REPLICATION_CONTROLLERS = kinds.kindOf(
  'v1',
  'ReplicationController',
  'replicationcontrollers',
);

const RECORDED: readonly kinds.Kind[] = [
  kinds.CONTROLLER_REVISIONS,
  kinds.CRON_JOBS,
  kinds.DAEMON_SETS,
  kinds.DEPLOYMENTS,
  kinds.ENDPOINT_SLICES,
  kinds.ENDPOINTS,
  kinds.EVENTS,
  kinds.JOBS,
  kinds.PERSISTENT_VOLUME_CLAIMS,
  kinds.PERSISTENT_VOLUMES,
  kinds.PODS,
  kinds.REPLICA_SETS,
  REPLICATION_CONTROLLERS,
  kinds.STATEFUL_SETS,
  kinds.VOLUME_ATTACHMENTS,
];

/** On a volume that a scenario creates: the scenario's namespace. */
export const SCENARIO_LABEL = 'example.com/scenario';

/** One write. */
export interface Change {
  readonly revision: number;
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED';
  readonly object: StoredObject;
}

/** A client of a server, and the changes that its watches have delivered. */
export class RecordedCluster {
  readonly client: Client;
  readonly #api: ApiAccess;
  readonly #changes = new Map<string, Change[]>();
  readonly #volumeNamespaces = new Map<string, string>();
  readonly #eventTopics = new Set<string>();
  readonly #changedMs = new Map<string, number>();

  constructor(api: ApiAccess) {
    this.#api = api;
    this.client = new Client(async ({ method, path, query, body, patchType }) => {
      const url = `${path}?${new URLSearchParams(query).toString()}`;
      const headers = { 'content-type': patchType ? PATCH_TYPES[patchType] : 'application/json' };
      const response = await api.fetch(url, { method, headers, body: JSON.stringify(body) });
      const json = (await response.json()) as Json;
      if (response.ok) return json;
      throw new ApiError(json as unknown as ConstructorParameters<typeof ApiError>[0]);
    });
  }

  /** Records until the signal aborts. Rejects if a watch ends before that. */
  async record(signal: AbortSignal): Promise<void> {
    try {
      await Promise.all(RECORDED.map((kind) => this.#follow(kind, signal)));
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }

  /** The changes in a namespace, in the store's order. */
  changes(namespace: string): readonly Change[] {
    return (this.#changes.get(namespace) ?? []).toSorted((a, b) => a.revision - b.revision);
  }

  /** The time since the last change in a namespace. */
  quietMs(namespace: string): number {
    return performance.now() - (this.#changedMs.get(namespace) ?? 0);
  }

  /** A volume and its attachments belong to the namespace of its scenario or claim. */
  #namespaceOf(object: StoredObject): string {
    const attached = textAt(object, 'spec', 'source', 'persistentVolumeName');
    if (attached !== '') return this.#volumeNamespaces.get(attached) ?? '';
    const { name, labels = {} } = object.metadata;
    const namespace = labels[SCENARIO_LABEL] ?? textAt(object, 'spec', 'claimRef', 'namespace');
    this.#volumeNamespaces.set(name, namespace);
    return namespace;
  }

  async #follow(kind: kinds.Kind, signal: AbortSignal): Promise<void> {
    const path = `${collectionPath(kind)}?watch=true&timeoutSeconds=86400`;
    const { body } = await this.#api.fetch(path, { signal });
    const input = Readable.fromWeb(body as Parameters<typeof Readable.fromWeb>[0]);
    for await (const line of createInterface({ input })) {
      const event = JSON.parse(line) as { type: Change['type']; object: KubernetesObject };
      const object = asStored(kind, event.object);
      const namespace = object.metadata.namespace ?? this.#namespaceOf(object);
      this.#changes
        .getOrInsert(namespace, [])
        .push({ revision: Number(object.metadata.resourceVersion), type: event.type, object });
      // Kubernetes repeats the Event of a waiting object at each resync or retry.
      const topic = `${namespace} ${textAt(object, 'reason')}`;
      const isRepetition = kind === kinds.EVENTS && this.#eventTopics.has(topic);
      if (kind === kinds.EVENTS) this.#eventTopics.add(topic);
      if (!isRepetition) this.#changedMs.set(namespace, performance.now());
    }
    throw new Error(`The watch of ${kind.resource} has ended`);
  }
}

/** The objects that exist after a sequence of changes. */
export class ObjectSet {
  readonly #objects = new Map<string, StoredObject>();

  constructor(changes: readonly Change[] = []) {
    for (const change of changes) this.apply(change);
  }

  apply({ type, object }: Change): void {
    if (type === 'DELETED') this.#objects.delete(object.metadata.uid);
    else this.#objects.set(object.metadata.uid, object);
  }

  all(): StoredObject[] {
    return [...this.#objects.values()];
  }

  of<T extends StoredObject>({ kind }: kinds.Kind<T>): T[] {
    return this.all().filter((object) => object.kind === kind) as T[];
  }
}
