/** An API client for one resource that records every request. */
import type {
  Change,
  EventRecord,
  Found,
  ProgressRecord,
  ReadRecord,
  Selection,
} from '../history/record';
import type { ApiAnswer, ApiConnection } from './api-connection';
import { NAMESPACE, type ApiObject, type ApiResource } from './api-resources';
import { nowMs, type Notebook } from './notebook';
import type { ReadAnswer, Written } from './noted-store';

/** Which objects a list or watch asks for. */
interface ApiSelection {
  /** Only objects with this label `colour`. */
  readonly label?: string;
  /** Only this object, by a field selector. */
  readonly name?: string;
  /** Names the namespace in a field selector instead of the path. */
  readonly isClusterWide?: boolean;
}

/** The consistency, selector and page size of a list. */
export interface ApiList extends ApiSelection {
  /** `past`: `resourceVersion=0`. `session`: not older than what this client has seen. */
  readonly freshness?: ReadRecord['freshness'];
  /** Asks for the state at exactly this revision, with the freshness `past`. */
  readonly exactly?: number;
  readonly pageSize?: number;
}

interface WatchLine {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK' | 'ERROR';
  readonly object: ApiObject;
}

const TYPES = { ADDED: 'added', MODIFIED: 'modified', DELETED: 'deleted' } as const;

interface ObjectList {
  readonly metadata: { readonly resourceVersion: string; readonly continue?: string };
  readonly items: readonly ApiObject[];
}

/** A sequential client that records its requests in the history. */
export class NotedApi {
  readonly client: string;
  readonly resource: ApiResource;
  readonly connection: ApiConnection;
  readonly #notebook: Notebook;
  #seen = 0;

  constructor(
    client: string,
    resource: ApiResource,
    connection: ApiConnection,
    notebook: Notebook,
  ) {
    this.client = client;
    this.resource = resource;
    this.connection = connection;
    this.#notebook = notebook;
  }

  create(name: string, text: string): Promise<Written> {
    const { path } = this.resource;
    return this.#write('POST', path, [this.#keyOf(name), text, 0], this.#object(name, text));
  }

  /** Replaces the object at the resourceVersion found; with `/status`, only its status. */
  replace(found: Found, text: string, subresource: '' | '/status' = ''): Promise<Written> {
    const [key, , resourceVersion] = found;
    const name = this.nameOf(key);
    const body = this.#object(name, text, String(resourceVersion));
    const path = `${this.resource.path}/${name}${subresource}`;
    return this.#write('PUT', path, [key, text, resourceVersion], body);
  }

  /** Deletes the object if it still has the resourceVersion found. */
  remove([key, , modRevision]: Found): Promise<Written> {
    const preconditions = { resourceVersion: String(modRevision) };
    const path = `${this.resource.path}/${this.nameOf(key)}`;
    return this.#write('DELETE', path, [key, '', modRevision], { preconditions });
  }

  /** Resolves with zero or one object; undefined if the request failed. */
  async get(
    name: string,
    freshness: 'linearizable' | 'past' | number = 'linearizable',
  ): Promise<readonly Found[] | undefined> {
    const startMs = nowMs();
    const { path, query } = this.select({}, freshness);
    const answer = await this.connection.send('GET', `${path}/${name}?${query.toString()}`);
    const isAnswered = answer.status === 200 || answer.status === 404;
    const found = answer.status === 200 ? [this.#see(answer.body as ApiObject)] : [];
    this.#notebook.add({
      kind: 'read',
      client: this.client,
      startMs,
      endMs: nowMs(),
      error: isAnswered ? '' : answer.error,
      range: this.#keyOf(name),
      label: '',
      freshness,
      revision: 0,
      found,
    });
    return isAnswered ? found : undefined;
  }

  /** Lists the objects; undefined if the request failed. */
  async list(options: ApiList = {}): Promise<ReadAnswer | undefined> {
    const { freshness = 'linearizable' } = options;
    const { range, label } = this.select(options, freshness);
    const startMs = nowMs();
    const { error, revision, found } = await this.#pages(options);
    this.#notebook.add({
      kind: 'read',
      client: this.client,
      startMs,
      endMs: nowMs(),
      error,
      range,
      label,
      freshness,
      revision: error === '' ? (options.exactly ?? revision) : 0,
      found,
    });
    return error === '' ? { revision, found } : undefined;
  }

  /** The URL of a read, and its selection in the history. */
  select(
    { label = '', name, isClusterWide = false }: ApiSelection,
    freshness: ReadRecord['freshness'],
  ): Selection & { readonly path: string; readonly query: URLSearchParams } {
    const { path, folder } = this.resource;
    const query = new URLSearchParams();
    if (label !== '') query.set('labelSelector', `colour=${label}`);
    const fields = [
      ...(name === undefined ? [] : [`metadata.name=${name}`]),
      ...(isClusterWide ? [`metadata.namespace=${NAMESPACE}`] : []),
    ];
    if (fields.length > 0) query.set('fieldSelector', fields.join());
    const named = freshness === 'past' ? 0 : freshness === 'session' ? this.#seen : freshness;
    if (typeof named === 'number') query.set('resourceVersion', String(named));
    return {
      path: isClusterWide ? path.replace(`/namespaces/${NAMESPACE}`, '') : path,
      query,
      range: folder + (name ?? ''),
      label,
    };
  }

  /** Converts a line of a watch to its form in the history; undefined for an ERROR event. */
  eventOf(line: string): EventRecord | ProgressRecord | undefined {
    const { type, object } = JSON.parse(line) as WatchLine;
    if (type === 'ERROR') return undefined;
    const seen = { client: this.client, atMs: nowMs() };
    const revision = Number(object.metadata.resourceVersion);
    if (type === 'BOOKMARK') return { kind: 'progress', ...seen, revision };
    const [key, text] = this.foundOf(object);
    const values =
      type === 'DELETED' ? { value: '', previous: text } : { value: text, previous: null };
    return { kind: 'event', ...seen, type: TYPES[type], key, revision, version: 0, ...values };
  }

  /** Converts an object to its form in the history. */
  foundOf(object: ApiObject): Found {
    const { name, resourceVersion } = object.metadata;
    return [this.#keyOf(name), this.resource.textOf(object), Number(resourceVersion), 0, 0];
  }

  nameOf(key: string): string {
    return key.slice(this.resource.folder.length);
  }

  close(): void {
    this.connection.close();
  }

  async #write(method: string, path: string, change: Change, body: object): Promise<Written> {
    const startMs = nowMs();
    const answer = await this.connection.send(method, path, body);
    const outcome = outcomeOf(answer);
    // The response to a delete does not include the revision of the deletion.
    const isTold = outcome === 'done' && change[1] !== '';
    const revision = isTold ? this.#see(answer.body as ApiObject)[2] : 0;
    const error = outcome === 'conflict' ? '' : answer.error;
    const written = { outcome, revision, error };
    const call = { kind: 'write', client: this.client, startMs, endMs: nowMs() } as const;
    this.#notebook.add({ ...call, changes: [change], ...written });
    return written;
  }

  async #pages(options: ApiList): Promise<ReadAnswer & { readonly error: string }> {
    const { freshness = 'linearizable', exactly, pageSize = 0 } = options;
    const found: Found[] = [];
    let revision = 0;
    let token = '';
    do {
      const { path, query } = this.select(
        options,
        token === '' ? (exactly ?? freshness) : 'linearizable',
      );
      query.set('limit', String(pageSize));
      if (token !== '') query.set('continue', token);
      else if (exactly !== undefined) query.set('resourceVersionMatch', 'Exact');
      else if (typeof freshness === 'number') query.set('resourceVersionMatch', 'NotOlderThan');
      const { error, body } = await this.connection.send('GET', `${path}?${query.toString()}`);
      if (error !== '') return { error, revision: 0, found: [] };
      const { metadata, items } = body as ObjectList;
      revision = Number(metadata.resourceVersion);
      found.push(...items.map((item) => this.foundOf(item)));
      token = metadata.continue ?? '';
    } while (token !== '');
    this.#seen = Math.max(this.#seen, revision);
    return { error: '', revision, found };
  }

  #object(name: string, text: string, resourceVersion?: string): object {
    const body = this.resource.withText(text) as { readonly metadata?: object };
    return { ...body, metadata: { ...body.metadata, name, resourceVersion } };
  }

  #see(object: ApiObject): Found {
    const found = this.foundOf(object);
    this.#seen = Math.max(this.#seen, found[2]);
    return found;
  }

  #keyOf(name: string): string {
    return `${this.resource.folder}${name}`;
  }
}

/** The outcome of a write, from its response. A client that could not connect sent nothing. */
export function outcomeOf({ status, error }: ApiAnswer): Written['outcome'] {
  if (status === 409 || status === 404) return 'conflict';
  if (status >= 200 && status < 300) return 'done';
  const isCertain = (status >= 400 && status < 500) || error === 'ECONNREFUSED';
  return isCertain ? 'refused' : 'unknown';
}
