/**
 * One client's connection to the API servers: sticks to one server and goes to another when that
 * fails, as clients behind a load balancer do. Every request has a deadline.
 */
import type { IncomingMessage } from 'node:http';
import { Agent, request as httpsRequest } from 'node:https';
import type { Random } from '../../base/ports/random';
import type { RunningCluster } from '../harness/running-cluster';
import { SILENCE } from '../history/record';

/** An answer, also if there is none. */
export interface ApiAnswer {
  /** 0 for no answer. */
  readonly status: number;
  /** `ECONNRESET`, `504`, …; empty for an answer below 300. */
  readonly error: string;
  readonly body: unknown;
}

/** An endless answer. */
export interface Followed {
  /** Why it ended; empty for in order. */
  readonly ended: Promise<string>;
  readonly close: () => void;
}

/** What servers promise, and two seconds for a machine that has much to do. */
const DEADLINE_MS = 10_000;

/** One client of all API servers. */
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
      // Its text says nothing more, and that of a 429 is no JSON.
      return { status, error: `HTTP ${status}`, body: undefined };
    } catch (error) {
      this.#url = this.#choose();
      return { status: 0, error: codeOf(error), body: undefined };
    }
  }

  /** Asks for a watch, whose lines go to `onLine`; it is cut off after `forMs`. */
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
      // Without its length, the body of a DELETE would be taken for the next request.
      const length = Buffer.byteLength(text);
      const headers = { 'content-type': 'application/json', 'content-length': length };
      const options = { method, headers, agent: this.#agent };
      const sent = httpsRequest(`${this.#url}${path}`, options, (response) => {
        textOf(response).then((answer) => {
          clearTimeout(late);
          resolve({ status: response.statusCode ?? 0, text: answer });
        }, reject);
      });
      // An answer may have come while this process had no turn: it is read first.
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
