/** Sends requests from another process, so that reading the responses costs this one nothing. */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { JsonObject } from '../../apiserver/machinery/object';

/** A server, and the credentials for it. */
export interface Target {
  readonly origin: string;
  readonly tls: { readonly ca: string; readonly cert: string; readonly key: string };
}

/** A request over HTTP/2. */
export interface RemoteRequest {
  /** GET by default. */
  readonly method?: string;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: JsonObject;
  /** Sends the request to this server instead of the target, with the same certificates. */
  readonly origin?: string;
  /** The client hangs up once it has read so many bytes, or this text. */
  readonly until?: number | string;
  /** Whether to return the body. */
  readonly keepsText?: boolean;
  /** Whether a status from 400 up is a result, and not a failure. */
  readonly mayFail?: boolean;
  /** How many to send together. The result is the worst of theirs. Default 1. */
  readonly copies?: number;
}

/** What was read of a response. */
export interface RemoteResponse {
  readonly status: number;
  readonly bytes: number;
  /** Empty unless it was asked for, or the status is an error. */
  readonly text: string;
}

/** A message to the process, which responds with the same `id` and a `result`. */
export type Command = { readonly id: number } & (
  | { readonly kind: 'send'; readonly request: RemoteRequest & Target }
  | { readonly kind: 'serveConversion' }
);

/** The handle of that process. */
export class RemoteClient {
  readonly #target: Target;
  readonly #child: ChildProcess;
  readonly #pending = new Map<number, (result: never) => void>();
  #lastId = 0;

  constructor(target: Target) {
    this.#target = target;
    this.#child = fork(join(__dirname, 'worker.js'));
    this.#child.on('message', ({ id, result }: { id: number; result: never }) => {
      this.#pending.get(id)?.(result);
      this.#pending.delete(id);
    });
  }

  async send(request: RemoteRequest): Promise<RemoteResponse> {
    const id = ++this.#lastId;
    const command = { id, kind: 'send', request: { ...this.#target, ...request } } as const;
    const response = await this.#call<RemoteResponse>(command);
    const { status, text } = response;
    if (status !== 0 && (status < 400 || request.mayFail === true)) return response;
    throw new Error(`${request.method ?? 'GET'} ${request.path} failed with ${status}: ${text}`);
  }

  /** Gets a small JSON document. */
  async read<T>(path: string): Promise<T> {
    return JSON.parse((await this.send({ path, keepsText: true })).text) as T;
  }

  /** Starts the webhook of `convertedWidgetCrd`, and resolves with its `clientConfig`. */
  serveConversion(): Promise<JsonObject> {
    return this.#call({ id: ++this.#lastId, kind: 'serveConversion' });
  }

  async close(): Promise<void> {
    const exited = once(this.#child, 'exit');
    this.#child.disconnect();
    await exited;
  }

  #call<T>(command: Command): Promise<T> {
    return new Promise((resolve) => {
      this.#pending.set(command.id, resolve);
      this.#child.send(command);
    });
  }
}
