/**
 * The `autoscaler` controller keeps the target of each HorizontalPodAutoscaler within its bounds,
 * through the scale subresource. It has no metrics, and says so in the autoscaler's conditions.
 */
import {
  keyOf,
  kindOf,
  objectPath,
  sameStatus,
  watch,
  type Controller,
  type EventRecorder,
  type HorizontalPodAutoscaler as Autoscaler,
  type Requeue,
} from '../../apiserver/controllers';
import { numberAt, textAt } from '../../apiserver/machinery/fields';
import type { KubernetesObject } from '../../apiserver/machinery/object';
import { isApiError } from '../../apiserver/machinery/status';
import { formatTime } from '../../apiserver/machinery/time';
import type { SimulationContext } from '../context';
import { announce } from '../notices';
import { inactive, rescaled, rescaleOf, statusAfter, unreadable, type Report } from './status';

const AUTOSCALERS = kindOf<Autoscaler>(
  'autoscaling/v2',
  'HorizontalPodAutoscaler',
  'horizontalpodautoscalers',
);
const SCALED_KINDS = ['Deployment', 'ReplicaSet', 'StatefulSet', 'ReplicationController'];

/** Kubernetes' sync period. Without it, a fight with another writer of the replicas never rests. */
const RESCALE_INTERVAL_MS = 15_000;

export function autoscalerController(context: SimulationContext): Controller {
  const autoscalers = context.lister(AUTOSCALERS);
  const withTarget = autoscalers.index('target', (each) => [targetOf(each)]);
  const scaler = new Scaler(context, (each) => withTarget(targetOf(each)).map(keyOf).sort());
  const targetChanged = ({ kind }: { kind: string }, { metadata }: KubernetesObject): void => {
    const found = withTarget([metadata.namespace, kind, metadata.name].join(' '));
    for (const each of found) context.queue.add(keyOf(each));
  };
  return {
    watches: [watch(AUTOSCALERS, (each) => [each, ...withTarget(targetOf(each))].map(keyOf))],
    observes: {
      concerns: ({ kind, custom }) => SCALED_KINDS.includes(kind) || custom !== undefined,
      changed: targetChanged,
      deleted: targetChanged,
      listed: () => autoscalers.all().forEach((each) => context.queue.add(keyOf(each))),
    },
    reconcile: (key) => scaler.sync(key, autoscalers.get(key)),
  };
}

function targetOf({ metadata, spec: { scaleTargetRef } }: Autoscaler): string {
  return [metadata.namespace, scaleTargetRef.kind, scaleTargetRef.name].join(' ');
}

class Scaler {
  readonly #context: SimulationContext;
  readonly #events: EventRecorder;
  readonly #rivalsOf: (autoscaler: Autoscaler) => readonly string[];
  /** Each autoscaler's last attempt to rescale. */
  readonly #attempts = new Map<string, { readonly to: number; readonly atMs: number }>();

  constructor(context: SimulationContext, rivalsOf: (autoscaler: Autoscaler) => readonly string[]) {
    this.#context = context;
    this.#events = context.recorder('horizontal-pod-autoscaler');
    this.#rivalsOf = rivalsOf;
  }

  async sync(key: string, autoscaler: Autoscaler | undefined): Promise<Requeue | undefined> {
    if (autoscaler === undefined) {
      this.#attempts.delete(key);
      return undefined;
    }
    const { client, clock, resources } = this.#context;
    const { apiVersion = '', kind, name } = autoscaler.spec.scaleTargetRef;
    const { namespace = '' } = autoscaler.metadata;
    const resource = resources.ofKind(apiVersion, kind);
    if (resource === undefined) {
      return this.#report(
        autoscaler,
        unreadable(`no matches for kind "${kind}" in "${apiVersion}"`),
      );
    }
    const path = `${objectPath(resource, { namespace, name })}/scale`;
    const scale = await client.send({ method: 'GET', path }).catch(refusalOf);
    if (typeof scale === 'string') return this.#report(autoscaler, unreadable(scale));
    const replicas = numberAt(scale, 'spec', 'replicas') ?? 0;
    const rescale = rescaleOf(autoscaler, replicas);
    if (rescale === undefined) {
      const selector = textAt(scale, 'status', 'selector');
      const autoscalers = this.#rivalsOf(autoscaler);
      return this.#report(autoscaler, inactive(autoscaler, { replicas, selector, autoscalers }));
    }
    const last = this.#attempts.get(key);
    const waitMs = last?.to === rescale.to ? last.atMs + RESCALE_INTERVAL_MS - clock.wallMs() : 0;
    if (waitMs > 0) return { requeueAfterMs: waitMs };
    const body = { ...(scale as KubernetesObject), spec: { replicas: rescale.to } };
    const result = await client.send({ method: 'PUT', path, body }).catch(refusalOf);
    this.#attempts.set(key, { to: rescale.to, atMs: clock.wallMs() });
    const error = typeof result === 'string' ? result : undefined;
    await this.#report(autoscaler, rescaled(rescale, formatTime(clock.wallMs()), error));
    return error === undefined ? undefined : { requeueAfterMs: RESCALE_INTERVAL_MS };
  }

  async #report(autoscaler: Autoscaler, report: Report): Promise<undefined> {
    const { client, clock } = this.#context;
    const status = statusAfter(autoscaler, report, formatTime(clock.wallMs()));
    if (sameStatus(status, autoscaler.status)) return;
    await client.updateStatus(AUTOSCALERS, { ...autoscaler, status });
    for (const notice of report.notices) announce(this.#events, autoscaler, notice);
  }
}

/** The message of a request that was refused. Throws what a retry may cure. */
function refusalOf(error: unknown): string {
  if (!isApiError(error) || error.code >= 500 || [409, 429].includes(error.code)) throw error;
  return error.message;
}
