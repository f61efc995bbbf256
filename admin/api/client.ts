/**
 * A client for the `/keelson/v1/` routes. It has connections of its own, which injected resets
 * cannot hit, and only socket timeouts, which fake timers cannot stop.
 */
import type { IncomingMessage } from 'node:http';
import { Agent } from 'node:https';
import { text } from 'node:stream/consumers';
import { isRegExp } from 'node:util/types';
import { CommandError } from '../../base/failure';
import { linesOf, sendRequest } from '../../base/node/network/http-request';
import type { ControlTarget } from '../../setup/kubeconfig/control-target';

/** Query parameters. A list repeats its parameter, and undefined omits it. */
export type Query = Readonly<
  Record<string, string | number | boolean | readonly string[] | undefined>
>;

/** The part of {@link ControlClient} that parses responses. */
export type ControlCalls = Pick<ControlClient, 'call' | 'stream'>;

export interface CallOptions {
  readonly query?: Query;
  readonly body?: unknown;
  readonly signal?: AbortSignal | undefined;
  /** How long the server may stay silent; 0 for no limit. */
  readonly idleTimeoutMs?: number | undefined;
  /** Parses the response of `call`; `JSON.parse` by default. */
  readonly parse?: (text: string) => unknown;
}

/** A failure Status from the server. */
export class ControlError extends CommandError {
  /** The HTTP status code. */
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** Slightly more than the server's own request timeout. */
const IDLE_TIMEOUT_MS = 65_000;

/** Calls one API server. Paths are relative to `/keelson/v1/`. */
export class ControlClient {
  readonly #target: ControlTarget;
  readonly #agent: Agent;

  constructor(target: ControlTarget) {
    this.#target = target;
    // Idle connections do not keep the process alive.
    this.#agent = new Agent({ ...target.tls, keepAlive: true, timeout: IDLE_TIMEOUT_MS });
  }

  /** Resolves with the parsed response, or rejects with a `CommandError`. */
  async call<Result>(method: string, path: string, options: CallOptions = {}): Promise<Result> {
    const response = await this.open(method, path, options);
    await this.#checkStatus(response);
    return (options.parse ?? JSON.parse)(await text(response)) as Result;
  }

  /** Yields the lines of a streaming route. Leaving the loop closes the connection. */
  async *stream<Line>(path: string, options: CallOptions = {}): AsyncGenerator<Line, void> {
    const response = await this.open('GET', path, { idleTimeoutMs: 0, ...options });
    await this.#checkStatus(response);
    for await (const line of linesOf(response)) {
      const value = JSON.parse(line) as { kind?: string; code: number; message: string };
      if (value.kind === 'Status') throw new ControlError(value.code, value.message);
      yield value as Line;
    }
  }

  /** Resolves with the raw response, whatever its status. */
  open(method: string, path: string, options: CallOptions = {}): Promise<IncomingMessage> {
    const { url: server, token, unreachableHint } = this.#target;
    const { query = {}, body, signal, idleTimeoutMs = IDLE_TIMEOUT_MS } = options;
    const url = new URL(`${server.replace(/\/$/, '')}/keelson/v1/${path}`);
    for (const [name, value] of Object.entries(query)) {
      for (const each of [value ?? []].flat()) url.searchParams.append(name, String(each));
    }
    const payload = body === undefined ? '' : JSON.stringify(body, rejectFunctions);
    const headers = {
      'content-type': 'application/json',
      'user-agent': 'keelson',
      ...this.#target.headers,
      ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
    };
    const agent = this.#agent;
    const request = { url, method, headers, body: payload, signal, idleTimeoutMs, agent };
    return sendRequest(request).catch((cause: unknown) => {
      const message = `Cannot reach the API server at ${server}: ${(cause as Error).message}`;
      const hint = unreachableHint === undefined ? '' : `. ${unreachableHint}`;
      throw new CommandError(message + hint, { cause });
    });
  }

  /** Closes all connections, including those of calls in flight. */
  close(): void {
    this.#agent.destroy();
  }

  async #checkStatus(response: IncomingMessage): Promise<void> {
    const { statusCode = 0, headers } = response;
    if (statusCode < 300) return;
    const body = await text(response);
    const isJson = headers['content-type']?.startsWith('application/json') === true;
    const { message } = (isJson ? JSON.parse(body) : {}) as { message?: string };
    const fallback =
      statusCode === 404
        ? 'does not serve /keelson/v1/: it is not keelson'
        : `responded with ${statusCode}: ${body.trim()}`;
    // From 1.38 on, Kubernetes sends a status for a path that it does not know.
    const isExplained = message !== undefined && message !== '404 page not found';
    throw new ControlError(statusCode, isExplained ? message : `${this.#target.url} ${fallback}`);
  }
}

/** JSON omits a function, which would turn `match: (request) => ...` into matching everything. */
function rejectFunctions(key: string, value: unknown): unknown {
  if (typeof value !== 'function' && !isRegExp(value)) return value;
  throw new TypeError(`"${key}" must be JSON data, not a function or a regular expression.`);
}
