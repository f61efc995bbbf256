/** An API client for one resource that records every request. */
import type { Change, Found, ReadRecord } from '../history/record';
import type { ApiAnswer, ApiConnection } from './api-connection';
import type { ApiObject, ApiResource } from './api-resources';
import { nowMs, type Notebook } from './notebook';
import type { ReadAnswer, Written } from './noted-store';

/** The consistency, selector and page size of a list. */
export interface ApiList {
  /** `past`: `resourceVersion=0`. `session`: not older than what this client has seen. */
  readonly freshness?: ReadRecord['freshness'];
  /** Only objects with this label `colour`. */
  readonly label?: string;
  readonly pageSize?: number;
}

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
  async get(name: string): Promise<readonly Found[] | undefined> {
    const startMs = nowMs();
    const answer = await this.connection.send('GET', `${this.resource.path}/${name}`);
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
      freshness: 'linearizable',
      revision: 0,
      found,
    });
    return isAnswered ? found : undefined;
  }

  /** Lists the objects; undefined if the request failed. */
  async list(options: ApiList = {}): Promise<ReadAnswer | undefined> {
    const { freshness = 'linearizable', label = '' } = options;
    const startMs = nowMs();
    const { error, revision, found } = await this.#pages(options);
    this.#notebook.add({
      kind: 'read',
      client: this.client,
      startMs,
      endMs: nowMs(),
      error,
      range: this.resource.folder,
      label,
      freshness,
      revision,
      found,
    });
    return error === '' ? { revision, found } : undefined;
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

  async #pages({
    freshness,
    label = '',
    pageSize = 0,
  }: ApiList): Promise<ReadAnswer & { readonly error: string }> {
    const found: Found[] = [];
    let revision = 0;
    let token = '';
    do {
      const query = new URLSearchParams({ limit: String(pageSize) });
      if (label !== '') query.set('labelSelector', `colour=${label}`);
      if (token !== '') query.set('continue', token);
      else if (freshness === 'past') query.set('resourceVersion', '0');
      else if (freshness === 'session') query.set('resourceVersion', String(this.#seen));
      const path = `${this.resource.path}?${query.toString()}`;
      const { error, body } = await this.connection.send('GET', path);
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
