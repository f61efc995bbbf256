/** What the sites share: requests, outcomes, and the way a batch of expressions is sent. */
import { setTimeout as sleep } from 'node:timers/promises';
import { objectsAt, textAt } from '../../../../apiserver/machinery/fields';
import type { Json, JsonObject } from '../../../../apiserver/machinery/object';
import { parseBody } from '../normalise';
import type { Server } from '../servers/server';
import { VALUE_MARK } from './generator';

/** The outcome of an expression. Two errors or rejections are equal whatever their text. */
export interface Evaluation {
  readonly kind: 'rejected' | 'tooCostly' | 'error' | 'value' | 'failure';
  readonly text: string;
}

/** An expression's outcome when it is written, or else one for each operation. */
export type Evaluations = Readonly<Record<string, Evaluation>>;

/** A way to send many expressions at once. Its methods may throw a {@link BatchFailure}. */
export interface Sender {
  readonly batchSize: number;
  /** Writes them in a dry run, and returns the causes whose field has an expression's index. */
  compile(expressions: readonly string[]): Promise<readonly JsonObject[]>;
  /** Installs them, and runs each with each operation. */
  run(expressions: readonly string[]): Promise<readonly Evaluations[]>;
}

/** A response that cannot be attributed to one expression, such as a panic. */
export class BatchFailure extends Error {}

/** The outcomes of a batch. After a failure its halves are sent apart, to find the cause. */
export async function send(
  sender: Sender,
  batch: readonly string[],
): Promise<readonly Evaluations[]> {
  try {
    const rejections = new Map<number, Evaluation>();
    for (const cause of await sender.compile(batch)) {
      const index = Number(/\[(\d+)\][.\w]*$/.exec(textAt(cause, 'field'))?.[1]);
      const text = textAt(cause, 'message').replace(
        /^Invalid value: (".*?[^\\]"|.*?\}): (?=\w+ \w+)/s,
        '',
      );
      const kind = text.startsWith('Forbidden: estimated') ? 'tooCostly' : 'rejected';
      if (!text.includes('rule cost total') && !rejections.has(index))
        rejections.set(index, { kind, text });
    }
    const accepted = batch.filter((_, i) => !rejections.has(i));
    const results = accepted.length === 0 ? [] : [...(await sender.run(accepted))];
    return batch.map((_, i) => {
      const write = rejections.get(i);
      return write === undefined ? (results.shift() ?? {}) : { write };
    });
  } catch (error) {
    if (!(error instanceof BatchFailure)) throw error;
    if (batch.length === 1) return [{ write: { kind: 'failure', text: error.message } }];
    const middle = Math.floor(batch.length / 2);
    const halves = [batch.slice(0, middle), batch.slice(middle)];
    return (await Promise.all(halves.map((half) => send(sender, half)))).flat();
  }
}

/** The outcome of an evaluation that failed with this message. */
export function failedWith(message: string): Evaluation {
  return message.startsWith(VALUE_MARK)
    ? { kind: 'value', text: message.slice(VALUE_MARK.length) }
    : { kind: 'error', text: message };
}

/** A response with its parsed body. */
export interface Reply {
  readonly code: number;
  readonly body: Json;
}

/** Sends JSON to one server. */
export class Client {
  readonly #server: Server;
  #nameCount = 0;

  constructor(server: Server) {
    this.#server = server;
  }

  /** A name that no other batch has. */
  newName(): string {
    return `b${this.#nameCount++}`;
  }

  /** With `user`, the administrator's permissions are kept under that name. */
  async request(method: string, path: string, body?: Json, user?: string): Promise<Reply> {
    const headers: Record<string, string> =
      user === undefined ? {} : { 'impersonate-user': user, 'impersonate-group': 'system:masters' };
    if (method === 'PATCH') headers['content-type'] = 'application/json-patch+json';
    const text = body === undefined ? '' : JSON.stringify(body);
    const response = await this.#server.send({ method, path, headers, body: text });
    return { code: response.code, body: parseBody(response.text) };
  }

  async create(path: string, body: Json): Promise<void> {
    const reply = await this.request('POST', path, body);
    if (reply.code !== 201) throw failureOf(reply);
  }
}

/** The causes of a 422; none for a success. */
export function causesOf(reply: Reply): readonly JsonObject[] {
  if (reply.code < 300) return [];
  if (reply.code !== 422) throw failureOf(reply);
  return objectsAt(reply.body, 'details', 'causes');
}

/** The failure that an unexpected response means. */
export function failureOf({ code, body }: Reply): BatchFailure {
  return new BatchFailure(`${code} ${textAt(body, 'message') || JSON.stringify(body)}`);
}

const WAIT_TIMEOUT_MS = 60_000;
const WAIT_INTERVAL_MS = 100;

/** Repeats a request until a new CRD or policy has taken effect. */
export async function until(
  attempt: () => Promise<Reply>,
  isDone: (reply: Reply) => boolean,
): Promise<void> {
  const deadline = Date.now() + WAIT_TIMEOUT_MS;
  for (let reply = await attempt(); !isDone(reply); reply = await attempt()) {
    if (Date.now() > deadline) {
      const last = failureOf(reply).message;
      throw new Error(`Not within ${WAIT_TIMEOUT_MS} ms: ${String(isDone)}; last: ${last}`);
    }
    await sleep(WAIT_INTERVAL_MS);
  }
}
