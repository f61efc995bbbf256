/**
 * One client's connection to the API servers. It sticks to one server and fails over to another,
 * like a client behind a load balancer. Every request has a deadline.
 */
import type { IncomingMessage } from 'node:http';
import { Agent } from 'node:https';
import { text as textOf } from 'node:stream/consumers';
import { linesOf, sendRequest } from '../../../base/node/network/http-request';
import type { Random } from '../../../base/ports/random';
import type { RunningCluster } from '../harness/running-cluster';
import { SILENCE } from '../history/record';

/** An HTTP response, or the failure to get one. */
export interface ApiAnswer {
  /** 0 if there was no response. */
  readonly status: number;
  /** `ECONNRESET`, `504`, …; empty for a status below 300. */
  readonly error: string;
  readonly body: unknown;
}

/** A streaming response. */
export interface Followed {
  /** Resolves with true when the headers of a 200 arrive, or with false at an earlier end. */
  readonly isOpened: Promise<boolean>;
  /** Resolves with the error that ended it; empty for a clean end. */
  readonly ended: Promise<string>;
  readonly close: () => void;
}

/** The servers' 8 s limit, plus two seconds for a loaded machine. */
const DEADLINE_MS = 10_000;
const TICK_MS = 250;
/** The share of the time that counts while the harness itself keeps pausing the server. */
const PREEMPTED_SPEED = 1 / 3;

/** An HTTPS client that fails over between the API servers. */
export class ApiConnection {
  readonly #cluster: RunningCluster;
  readonly #random: Random;
  readonly #agent: Agent;
  #url: string;

  constructor(cluster: RunningCluster, random: Random, server?: string) {
    this.#cluster = cluster;
    this.#random = random;
    this.#agent = new Agent({ ...cluster.admin, keepAlive: true, maxSockets: 1 });
    this.#url = cluster.apiServerPlaces.find(({ name }) => name === server)?.url ?? this.#choose();
  }

  async send(method: string, path: string, body?: object): Promise<ApiAnswer> {
    try {
      const [status, text] = await this.#exchange(method, path, body);
      if (status < 300) return { status, error: '', body: JSON.parse(text) as unknown };
      // The body adds nothing, and that of a 429 is not JSON.
      return { status, error: `HTTP ${status}`, body: undefined };
    } catch (error) {
      this.#url = this.#choose();
      return { status: 0, error: codeOf(error), body: undefined };
    }
  }

  /** Starts a watch and passes its lines to `onLine`. It is aborted after `forMs`. */
  follow(path: string, onLine: (line: string) => void, forMs: number): Followed {
    const stop = new AbortController();
    const late = setTimeout(() => stop.abort(failure(SILENCE)), forMs);
    const url = this.#url + path;
    const sent = sendRequest({ ...this.#cluster.admin, url, signal: stop.signal, agent: false });
    return {
      isOpened: sent.then(
        ({ statusCode }) => statusCode === 200,
        () => false,
      ),
      ended: this.#readLines(sent, onLine).finally(() => clearTimeout(late)),
      close: () => stop.abort(failure('ECONNRESET')),
    };
  }

  close(): void {
    this.#agent.destroy();
  }

  #choose(): string {
    return this.#random.pick(this.#cluster.apiServerPlaces).url;
  }

  async #exchange(method: string, path: string, value?: object): Promise<[number, string]> {
    const body = value === undefined ? '' : JSON.stringify(value);
    const headers = { 'content-type': 'application/json' };
    const stop = new AbortController();
    // Count ticks, so that the server is not charged for the time in which this process stalled.
    let waitedMs = 0;
    const late = setInterval(() => {
      waitedMs += this.#cluster.isPreempted ? TICK_MS * PREEMPTED_SPEED : TICK_MS;
      if (waitedMs >= DEADLINE_MS) setImmediate(() => stop.abort(failure(SILENCE)));
    }, TICK_MS);
    try {
      const request = { url: this.#url + path, method, headers, body, signal: stop.signal };
      const response = await sendRequest({ ...request, agent: this.#agent });
      return [response.statusCode ?? 0, await textOf(response)];
    } finally {
      clearInterval(late);
    }
  }

  async #readLines(
    sent: Promise<IncomingMessage>,
    onLine: (line: string) => void,
  ): Promise<string> {
    try {
      const response = await sent;
      if (response.statusCode !== 200) return `HTTP ${String(response.destroy().statusCode)}`;
      for await (const line of linesOf(response)) onLine(line);
      return '';
    } catch (error) {
      this.#url = this.#choose();
      return codeOf(error);
    }
  }
}

function failure(code: string): Error {
  return Object.assign(new Error(code), { code });
}

function codeOf(error: unknown): string {
  const { code, name } = error as { readonly code?: string; readonly name: string };
  return code ?? name;
}
