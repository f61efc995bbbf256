/** Follows the store and the request log during one run. */
import { createHash } from 'node:crypto';
import type {
  FindingPage,
  LoggedRequest,
  RequestPage,
  WatchStatus,
} from '../../../apiserver/workbench-surface';
import { objectAt, objectsAt } from '../../../apiserver/machinery/fields';
import { parseJson, stringifyJson } from '../../../apiserver/machinery/json';
import { groupResourceName, type KubernetesObject } from '../../../apiserver/machinery/object';
import { fromUtf8, prefixRangeEnd, utf8 } from '../../../base/encoding/bytes';
import type { KeyValue, Revision, WatchEvent } from '../../../store';
import { changesOnly, type IgnoredFields } from '../model/fields';
import { isIgnoredFinding } from '../model/judge';
import type { ObjectChange, Recording, StartUp, TimelineEntry } from '../model/recording';
import type { Testbed } from './testbed';

const LEASES = 'leases.coordination.k8s.io';

/** Resources that say nothing about the result. An IPAddress only mirrors a Service's address. */
const NOISE = new Set([LEASES, 'events', 'events.events.k8s.io', 'ipaddresses.networking.k8s.io']);

/** The parts of a recording that the server tells. */
export class Recorder {
  /** The step to which new changes belong. */
  step = 0;
  readonly changes: ObjectChange[] = [];
  readonly operatorWrites = new Map<number, LoggedRequest>();
  readonly stepWrites = new Set<number>();
  readonly timeline: TimelineEntry[] = [];
  /** The paths of the Leases that the operator has written. */
  readonly leases = new Set<string>();
  /** Counts the operator's requests. */
  requestCount = 0;
  /** How often it has made its most frequent request since the last note. */
  repeatCount = 0;
  /** Counts changes, and requests that are not a repetition. It stops when all is quiet. */
  activityCount = 0;
  /** The last revision seen, noise included. */
  revision = 0;
  readonly #testbed: Testbed;
  readonly #ignore: IgnoredFields;
  readonly #closed = new AbortController();
  /** The requests since the last change. A poll or a retry that repeats one is no activity. */
  readonly #seenRequests = new Set<string>();
  readonly #repeats = new Map<string, number>();
  #cursor = 0;
  #failure: Error | undefined;

  constructor(testbed: Testbed, ignore: IgnoredFields) {
    this.#testbed = testbed;
    this.#ignore = ignore;
  }

  get startUp(): StartUp {
    const { changes, operatorWrites, leases } = this;
    return {
      changes: [...changes],
      operatorWrites: new Map(operatorWrites),
      leases: new Set(leases),
    };
  }

  /** Starts recording. What a `skipped` start-up has written counts as part of this run. */
  async start(skipped: StartUp | undefined): Promise<void> {
    this.changes.push(...(skipped?.changes ?? []));
    for (const write of skipped?.operatorWrites ?? []) this.operatorWrites.set(...write);
    for (const path of skipped?.leases ?? []) this.leases.add(path);
    this.revision = await this.#testbed.parts.kv.currentRevision();
    this.#follow().catch((error: unknown) => (this.#failure = error as Error));
  }

  /** Reads the requests since the last call. */
  async poll(): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    const query = { after: String(this.#cursor) };
    const page = await this.#testbed.control<RequestPage>('GET', 'requests', { query });
    this.#cursor = page.cursor;
    for (const request of page.items) {
      if (this.#isOperator(request)) this.#addOperatorRequest(request);
      else if (request.revision !== undefined) this.stepWrites.add(request.revision);
    }
  }

  /** The resources that the operator watches now. */
  async watched(): Promise<ReadonlySet<string>> {
    const { items } = await this.#testbed.control<{ items: WatchStatus[] }>('GET', 'watches');
    const resources = items.filter((each) => this.#isOperator(each)).map(groupResourceName);
    return new Set(resources.filter((resource) => !NOISE.has(resource)));
  }

  /** Call it when the operator is quiet: a finalizer that is still there is taken to stay. */
  async findings(): Promise<Recording['findings']> {
    const query = { finalizerMs: '0' };
    const { items } = await this.#testbed.control<FindingPage>('GET', 'findings', { query });
    return items
      .filter(({ clients }) => clients.some((each) => this.#isOperator(each)))
      .filter((each) => !isIgnoredFinding(each, this.#kindOf(each.resource), this.#ignore));
  }

  /** Adds to the timeline, after the requests so far. It counts as activity. */
  async note(actor: TimelineEntry['actor'], text: string): Promise<void> {
    await this.poll();
    this.timeline.push({ actor, text });
    this.#repeats.clear();
    this.repeatCount = 0;
    this.#noteProgress();
  }

  close(): void {
    this.#closed.abort();
  }

  #isOperator({ user }: { readonly user: string }): boolean {
    return this.#testbed.operatorUsers.includes(user);
  }

  /** Empty if the resource is not served. */
  #kindOf(resource: string): string {
    const served = this.#testbed.parts.resources.served();
    return served.find((each) => groupResourceName(each) === resource)?.kind ?? '';
  }

  #noteProgress(): void {
    this.#seenRequests.clear();
    this.activityCount += 1;
  }

  #addOperatorRequest(request: LoggedRequest): void {
    const { verb, path, status, revision, namespace, name } = request;
    const resource = groupResourceName(request);
    this.requestCount += 1;
    if (resource === LEASES && revision !== undefined) {
      this.leases.add(`/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases/${name}`);
    }
    if (NOISE.has(resource) || this.#ignore.has(this.#kindOf(resource))) return;
    const key = `${verb} ${path} ${status}`;
    const repeats = (this.#repeats.get(key) ?? 0) + 1;
    this.#repeats.set(key, repeats);
    this.repeatCount = Math.max(this.repeatCount, repeats);
    if (!this.#seenRequests.has(key)) this.activityCount += 1;
    this.#seenRequests.add(key);
    if (revision !== undefined) this.operatorWrites.set(revision, request);
    const isFailedWrite = status >= 400 && !['get', 'list', 'watch'].includes(verb);
    if (revision === undefined && !isFailedWrite) return;
    const entry = { actor: 'operator', text: describeRequest(request) } as const;
    this.timeline.push(request.faults === undefined ? entry : { ...entry, isDisturbed: true });
  }

  async #follow(): Promise<void> {
    const { kv, keyPrefix } = this.#testbed.parts;
    const start = utf8(`${keyPrefix}/`);
    const options = { startRevision: (this.revision + 1) as Revision, signal: this.#closed.signal };
    for await (const batch of kv.watch({ start, end: prefixRangeEnd(start) }, options)) {
      if (batch.kind === 'events') for (const event of batch.events) this.#addChange(event);
    }
  }

  #addChange({ kind, keyValue, previous: before }: WatchEvent): void {
    this.revision = keyValue.modRevision;
    const previous = decode(before);
    const current = kind === 'put' ? decode(keyValue) : undefined;
    const object = current ?? previous;
    // Some keys hold no object, such as the claim on a node port.
    const definition = this.#testbed.parts.resources.ofKind(
      object?.apiVersion ?? '',
      object?.kind ?? '',
    );
    if (definition === undefined || this.#ignore.has(definition.kind)) return;
    const resource = groupResourceName(definition);
    if (NOISE.has(resource)) return;
    const { revision, step } = this;
    if (previous && current && changesOnly(this.#ignore, previous, current)) return;
    this.changes.push({ revision, step, key: fromUtf8(keyValue.key), resource, previous, current });
    this.#noteProgress();
  }
}

function decode(stored: KeyValue | undefined): KubernetesObject | undefined {
  const parsed = stored && parseJson(stored.value);
  return parsed?.kind === 'parsed'
    ? withHashedSchemas(parsed.value as KubernetesObject)
    : undefined;
}

/** Operators inject their CA into CRDs, whose schemas would take most of each comparison's time. */
function withHashedSchemas(object: KubernetesObject): KubernetesObject {
  if (object.kind !== 'CustomResourceDefinition') return object;
  const versions = objectsAt(object, 'spec', 'versions').map((version) => ({
    ...version,
    schema: createHash('sha256')
      .update(stringifyJson(version['schema'] ?? null))
      .digest('hex'),
  }));
  return { ...object, spec: { ...objectAt(object, 'spec'), versions } };
}

function describeRequest(request: LoggedRequest): string {
  const { verb, resource, subresource, name, status, reason = '', revision } = request;
  const text = `${verb} ${resource}/${name}${subresource === '' ? '' : ` ${subresource}`}`;
  if (status < 400) return text;
  return `${text}: ${revision === undefined ? '' : 'stored, but '}${status} ${reason}`.trimEnd();
}
