/**
 * Plays a sequence on one server. Kubernetes records times in whole seconds, and they decide
 * whether a repeated write is stored, so no two steps share a second.
 */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { conditionOf, textAt, textsAt, valueAt } from '../../../../apiserver/machinery/fields';
import type { Json, JsonObject } from '../../../../apiserver/machinery/object';
import { DEFINITION_FINALIZER } from '../../../../apiserver/registry';
import type { Step } from '../cases/case';
import { digest } from '../play';
import type { Response } from '../servers/server';
import { encodeBody } from '../wire/encodings';
import type { EventLog } from './event-log';
import type { ObservedServer } from './observed-server';
import { objectPathOf, requestOf } from './requests';
import type { Sequence, SequenceStep } from './sequence';

/** All that a server showed of one step. */
export interface StepRecord {
  readonly response: Response;
  /** What a watch saw. For an object that controllers write, only the state that they left. */
  readonly events: readonly JsonObject[];
  /** A JSON list. */
  readonly audit: string;
  /** The first and the last second of the step, since 1970. */
  readonly seconds: readonly [number, number];
}

/** By step; undefined for one that only changes the surroundings. */
export type Transcript = readonly (StepRecord | null)[];

/** The value of `$NS`. It is the same on both servers, and new in each attempt. */
export function namespaceOf({ name }: Sequence, attempt: number): string {
  return `n${digest([name, attempt])}`;
}

const NAMESPACE = '/api/v1/namespaces/$NS';

/** How long kube-apiserver's controllers get before their object is read. */
const SETTLING_MS = 1000;

const SETTLING_TRIES = 10;

/** Whether the controllers have nothing left to do for a CRD or an APIService. */
function isSettled(object: JsonObject): boolean {
  const isCleaning = textsAt(object, 'metadata', 'finalizers').includes(DEFINITION_FINALIZER);
  const ready = conditionOf(object, object['kind'] === 'APIService' ? 'Available' : 'Established');
  return !isCleaning && ready?.['status'] === 'True';
}

const second = (): number => Math.floor(Date.now() / 1000);

async function afterSecond(last: number): Promise<void> {
  while (second() <= last) await sleep(1000 - (Date.now() % 1000));
}

/** Plays the sequence in a new namespace, and deletes its object. */
export async function play(
  server: ObservedServer,
  sequence: Sequence,
  attempt: number,
): Promise<Transcript> {
  const { verbs, collectionPath } = sequence.target;
  const log = verbs.includes('watch') ? await server.eventsOf(collectionPath) : undefined;
  const player = new Player(server, sequence, namespaceOf(sequence, attempt), log);
  await player.begin();
  const transcript: (StepRecord | null)[] = [];
  for (const [index, step] of sequence.steps.entries()) {
    await afterSecond(second());
    transcript.push(await player.take(step, index));
  }
  await player.end();
  return transcript;
}

class Player {
  readonly #server: ObservedServer;
  readonly #sequence: Sequence;
  readonly #namespace: string;
  readonly #log: EventLog | undefined;
  readonly #name: string;
  readonly #sent = new Map<number, Step>();
  readonly #seen: JsonObject[] = [];
  #exists = false;

  constructor(server: ObservedServer, sequence: Sequence, namespace: string, log?: EventLog) {
    this.#server = server;
    this.#sequence = sequence;
    this.#namespace = namespace;
    this.#log = log;
    this.#name = textAt(sequence.manifest, 'metadata', 'name').replace('$NS', namespace);
  }

  async begin(): Promise<void> {
    const { collectionPath, resource } = this.#sequence.target;
    this.#log?.follow(this.#name);
    if (!collectionPath.includes('$NS')) return;
    await this.#create('/api/v1/namespaces', { metadata: { name: '$NS' } });
    if (resource !== 'pods') return;
    await this.#create(`${NAMESPACE}/serviceaccounts`, { metadata: { name: 'default' } });
  }

  async take(step: SequenceStep, index: number): Promise<StepRecord | null> {
    if (step.kind === 'quota' || step.kind === 'delete namespace') {
      await (step.kind === 'quota'
        ? this.#addQuota(step.hard, step.used)
        : this.#send({ method: 'DELETE', path: NAMESPACE }));
      // Admission reads both from a cache.
      await sleep(SETTLING_MS);
      return null;
    }
    const request =
      step.kind === 'repeat'
        ? (this.#sent.get(step.step) as Step)
        : requestOf(this.#sequence, step, this.#seen);
    this.#sent.set(index, request);
    const auditId = randomUUID();
    const first = second();
    const response = await this.#send({
      ...request,
      headers: { ...request.headers, 'audit-id': auditId },
    });
    const seconds = [first, second()] as const;
    const events = await this.#eventsAfter(request, response);
    return { response, events, audit: await this.#server.audit.take(auditId), seconds };
  }

  async end(): Promise<void> {
    this.#log?.forget(this.#name);
    if (!this.#exists) return;
    const path = objectPathOf(this.#sequence);
    const body = { gracePeriodSeconds: 0, propagationPolicy: 'Background' };
    await this.#send({ method: 'DELETE', path, body });
    await this.#send({ method: 'PATCH', path, body: { metadata: { finalizers: null } } });
  }

  async #addQuota(hard: JsonObject, used: JsonObject | undefined): Promise<void> {
    const quotas = `${NAMESPACE}/resourcequotas`;
    await this.#create(quotas, { metadata: { name: 'quota' }, spec: { hard } });
    const body = { status: { hard, used } };
    await this.#send({ method: 'PATCH', path: `${quotas}/quota/status`, body });
  }

  /** Learns the object's state, and waits until the watch has reached it. */
  async #eventsAfter(request: Step, response: Response): Promise<readonly JsonObject[]> {
    if (this.#log === undefined) return [];
    const last = this.#seen.at(-1);
    const existed = this.#exists;
    const object = await this.#stateAfter(request, response);
    this.#exists = object !== undefined;
    const revisionOf = (each: Json | undefined): string =>
      textAt(each, 'metadata', 'resourceVersion');
    if (object === undefined ? !existed : revisionOf(object) === revisionOf(last)) return [];
    if (object !== undefined) this.#seen.push(object);
    const events = await this.#log.take(this.#name, (event) =>
      object === undefined
        ? event['type'] === 'DELETED'
        : revisionOf(event['object']) === revisionOf(object),
    );
    return this.#sequence.target.isControlled ? [{ object: object ?? null }] : events;
  }

  async #stateAfter({ method }: Step, { code, text }: Response): Promise<JsonObject | undefined> {
    const { manifest, target } = this.#sequence;
    const shown = code < 300 ? (JSON.parse(text) as JsonObject) : {};
    const isWhole =
      ['apiVersion', 'kind'].every((field) => shown[field] === manifest[field]) &&
      valueAt(shown, 'metadata', 'deletionTimestamp') === undefined;
    if (!target.isControlled) return isWhole && method !== 'DELETE' ? shown : this.#read();
    for (let tries = 1; ; tries++) {
      await sleep(SETTLING_MS);
      const object = await this.#read();
      if (object === undefined || isSettled(object) || tries === SETTLING_TRIES) return object;
    }
  }

  async #read(): Promise<JsonObject | undefined> {
    const read = await this.#send({ method: 'GET', path: objectPathOf(this.#sequence) });
    return read.code === 404 ? undefined : (JSON.parse(read.text) as JsonObject);
  }

  #create(path: string, body: JsonObject): Promise<Response> {
    return this.#send({ method: 'POST', path, body });
  }

  #send(template: Step): Promise<Response> {
    const step = JSON.parse(JSON.stringify(template).replaceAll('$NS', this.#namespace)) as Step;
    const { method, path, headers = {}, body = '' } = step;
    const text = body === '' ? '' : JSON.stringify(body);
    return this.#server.send({ method, path, headers, body: text, bytes: encodeBody(step) });
  }
}
