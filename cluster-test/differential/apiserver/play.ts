/** Runs a suite on one server, in a namespace of its own, and deletes what it created. */
import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { listAt, textAt, valueAt } from '../../../apiserver/machinery/fields';
import type { Json } from '../../../apiserver/machinery/object';
import type { Step, Suite } from './cases/case';
import { mutate } from './cases/mutations';
import { parseBody } from './normalise';
import { isWatch, type Request, type Response, type Server } from './servers/server';
import { SuiteWebhooks } from './suite-webhooks';
import { encodeBody } from './wire/encodings';

const UNTIL_TIMEOUT_MS = 10_000;
const UNTIL_INTERVAL_MS = 25;
const OVERLAP_AFTER_MS = 10;

/** A short, stable digest of a JSON value. */
export function digest(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 12);
}

/** The value of `$NS`: the same in every run, so that cached responses stay valid. */
export function namespaceOf(suite: Suite): string {
  return `n${digest(suite.name)}`;
}

/** The responses to each case's steps. If the setup fails, every step reports that failure. */
export async function play(server: Server, suite: Suite): Promise<readonly Response[][]> {
  const namespace = namespaceOf(suite);
  const webhooks = await SuiteWebhooks.start(suite, namespace, server);
  try {
    const results = await playCases(new CaseRunner(server, namespace, webhooks), suite);
    return results.map((responses) => responses.map((each) => webhooks?.mask(each) ?? each));
  } finally {
    await webhooks?.close();
  }
}

async function playCases(runner: CaseRunner, suite: Suite): Promise<readonly Response[][]> {
  await runner.createNamespace();
  const setup = await runner.run(suite.setup, []);
  const failure = setup.find(({ code }, i) => code >= 400 && suite.setup[i]?.until === undefined);
  const started: Promise<Response[]>[] = [];
  for (const { steps, overlaps = false } of suite.cases) {
    const result = failure
      ? Promise.resolve(steps.map(() => ({ ...failure, code: SETUP_FAILED })))
      : runner.run(steps, setup);
    started.push(result);
    await (overlaps ? Promise.race([result, sleep(OVERLAP_AFTER_MS)]) : result);
  }
  const results = await Promise.all(started);
  await runner.deleteCreated();
  return results;
}

/** The status code of a step that was not sent. It counts as a difference even on both sides. */
export const SETUP_FAILED = 599;

class CaseRunner {
  readonly #server: Server;
  readonly #namespace: string;
  readonly #webhooks: SuiteWebhooks | undefined;
  readonly #createdPaths: string[] = [];

  constructor(server: Server, namespace: string, webhooks: SuiteWebhooks | undefined) {
    this.#server = server;
    this.#namespace = namespace;
    this.#webhooks = webhooks;
  }

  async createNamespace(): Promise<void> {
    const path = '/api/v1/namespaces';
    await this.#send({ method: 'POST', path, body: { metadata: { name: '$NS' } } });
    const body = { metadata: { name: 'default' } };
    await this.#send({ method: 'POST', path: `${path}/$NS/serviceaccounts`, body });
  }

  async run(steps: readonly Step[], setup: readonly Response[]): Promise<Response[]> {
    const responses = [...setup];
    for (const step of steps) {
      const response = await this.#send(step, responses);
      responses.push(selected(response, step));
      if (response.code === 201 && !step.path.includes('dryRun')) this.#record(step, response);
    }
    return responses.slice(setup.length);
  }

  async deleteCreated(): Promise<void> {
    for (const path of this.#createdPaths) {
      const { text } = await this.#send({ method: 'DELETE', path: `${path}?gracePeriodSeconds=0` });
      const object = parseBody(text);
      const isHeld = listAt(object, 'metadata', 'finalizers').length > 0;
      if (isHeld && textAt(object, 'kind') !== 'CustomResourceDefinition') {
        await this.#send({ method: 'PATCH', path, body: { metadata: { finalizers: null } } });
      }
    }
  }

  #record({ method, path }: Step, { text }: Response): void {
    const object = parseBody(text);
    if (textAt(object, 'metadata', 'uid') === '') return;
    const name = encodeURIComponent(textAt(object, 'metadata', 'name'));
    const target = path.replace(/\?.*/, '');
    this.#createdPaths.unshift(method === 'POST' ? `${target}/${name}` : target);
  }

  async #send(step: Step, earlier: readonly Response[] = []): Promise<Response> {
    const template = JSON.stringify(step);
    const request = requestOf(
      this.#webhooks?.expand(template) ?? template,
      this.#namespace,
      earlier,
    );
    const deadline = Date.now() + UNTIL_TIMEOUT_MS;
    for (;;) {
      const received = await this.#server.send(request);
      const response = this.#webhooks?.observe(received) ?? received;
      const isDone = request.until?.test(`${response.code} ${response.text}`) ?? true;
      if (isDone || isWatch(request) || Date.now() > deadline) return response;
      await sleep(UNTIL_INTERVAL_MS);
    }
  }
}

function selected(response: Response, { select }: Step): Response {
  if (select === undefined || response.code !== 200) return response;
  const [field, name] = select;
  const value = valueAt(parseBody(response.text), field);
  const isNamed = (item: Json): boolean =>
    textAt(valueAt(item, 'metadata') ?? item, 'name') === name;
  const part = name === undefined ? value : listAt(value).find(isNamed);
  return { ...response, text: JSON.stringify(part ?? null) };
}

function requestOf(template: string, namespace: string, earlier: readonly Response[]): Request {
  const lookUp = (_: string, index: string, path: string): string => {
    let value: unknown = parseBody(earlier[Number(index)]?.text ?? '');
    for (const key of path.split('.')) value = (value as Record<string, unknown> | null)?.[key];
    return String(value);
  };
  const expanded = template.replaceAll('$NS', namespace).replace(/\$\{(\d+)\.([\w.]+)\}/g, lookUp);
  const step = JSON.parse(expanded) as Step;
  const { method, path, headers = {}, body, edit, until } = step;
  const content = edit ? mutate(JSON.parse(earlier.at(-1)?.text ?? '{}') as Json, edit) : body;
  return {
    method,
    path,
    headers: Object.fromEntries(
      Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value]),
    ),
    body:
      content === undefined || typeof content === 'string'
        ? (content ?? '')
        : JSON.stringify(content),
    bytes: encodeBody(step),
    until: until === undefined ? undefined : new RegExp(until),
  };
}
