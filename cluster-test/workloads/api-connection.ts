/**
 * One client's connection to the API servers. It sticks to one server and fails over to another,
 * like a client behind a load balancer. Every request has a deadline.
 */
import type { IncomingMessage } from 'node:http';
import { Agent, request as httpsRequest } from 'node:https';
import type { Random } from '../../base/ports/random';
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
  /** Resolves with the error that ended it; empty for a clean end. */
  readonly ended: Promise<string>;
  readonly close: () => void;
}

/** The servers' 8 s limit, plus two seconds for a loaded machine. */
const DEADLINE_MS = 10_000;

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
    this.#url = cluster.apiServers.find(({ name }) => name === server)?.url ?? this.#choose();
  }

  async send(method: string, path: string, body?: object): Promise<ApiAnswer> {
    try {
      const { status, text } = await this.#exchange(method, path, body);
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
    const sent = httpsRequest(`${this.#url}${path}`, { ...this.#cluster.admin, agent: false });
    const ended = new Promise<string>((resolve) => {
      sent.on('response', (response) => {
        if (response.statusCode !== 200) {
          resolve(`HTTP ${String(response.statusCode)}`);
          sent.destroy();
          return;
        }
        readLines(response, onLine).then(() => resolve(''), fail);
      });
      const fail = (error: unknown): void => {
        this.#url = this.#choose();
        resolve(codeOf(error));
      };
      sent.on('error', fail);
    });
    const late = setTimeout(() => sent.destroy(failure(SILENCE)), forMs);
    void ended.then(() => clearTimeout(late));
    sent.end();
    return { ended, close: () => sent.destroy() };
  }

  close(): void {
    this.#agent.destroy();
  }

  #choose(): string {
    return this.#random.pick(this.#cluster.apiServers).url;
  }

  #exchange(
    method: string,
    path: string,
    body: object | undefined,
  ): Promise<{ readonly status: number; readonly text: string }> {
    return new Promise((resolve, reject) => {
      const text = body === undefined ? '' : JSON.stringify(body);
      // Without Content-Length, the body of a DELETE would be parsed as the next request.
      const length = Buffer.byteLength(text);
      const headers = { 'content-type': 'application/json', 'content-length': length };
      const options = { method, headers, agent: this.#agent };
      const sent = httpsRequest(`${this.#url}${path}`, options, (response) => {
        textOf(response).then((answer) => {
          clearTimeout(late);
          resolve({ status: response.statusCode ?? 0, text: answer });
        }, reject);
      });
      // Defer the abort, so that a response that arrived while this process stalled is read first.
      const giveUp = (): unknown => setImmediate(() => sent.destroy(failure(SILENCE)));
      const late = setTimeout(giveUp, DEADLINE_MS);
      sent.on('error', (error) => {
        clearTimeout(late);
        reject(error);
      });
      sent.end(text);
    });
  }
}

async function textOf(response: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  for await (const chunk of response) chunks.push(chunk as Buffer);
  return Buffer.concat(chunks).toString();
}

async function readLines(response: IncomingMessage, onLine: (line: string) => void): Promise<void> {
  let rest = '';
  for await (const chunk of response.setEncoding('utf8')) {
    const lines = `${rest}${String(chunk)}`.split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) onLine(line);
  }
}

function failure(code: string): Error {
  return Object.assign(new Error(code), { code });
}

function codeOf(error: unknown): string {
  const { code, name } = error as { readonly code?: string; readonly name: string };
  return code ?? name;
}
