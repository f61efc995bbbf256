/** Calls the conversion webhooks of CRDs, and measures the calls. */
import { AT_ONCE, type Flow } from '../../../base/async/scheduler';
import type { Counter, Histogram, MetricsRegistry } from '../../../base/metrics';
import type { Clock } from '../../../base/ports/clock';
import { HttpsError } from '../../../base/ports/https-client';
import type { Random } from '../../../base/ports/random';
import { ConversionError } from '../../conversion';
import { objectAt, textsAt } from '../../machinery/fields';
import { encodeJson } from '../../machinery/json';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import { newUid } from '../../registry';
import { WebhookError, type WebhookClient } from '../../webhook';
import type { CustomResourceDefinition } from '../schema';
import {
  convertedObjects,
  errorSubject,
  reviewBody,
  ReviewError,
  type FailureType,
  type Review,
} from './conversion-review';

/** Objects to convert, none of which is in the target version. */
export interface ConversionRequest {
  readonly crd: CustomResourceDefinition;
  readonly objects: readonly KubernetesObject[];
  readonly apiVersion: string;
  readonly signal: AbortSignal | undefined;
  /** For a batch. */
  readonly flow?: Flow;
}

interface Dependencies {
  readonly webhooks: WebhookClient;
  readonly clock: Clock;
  readonly random: Random;
  readonly metrics: MetricsRegistry;
}

const REVIEW_VERSIONS = ['v1', 'v1beta1'];
const TIMEOUT_SECONDS = 30;
/** A response may echo the request and copy each object into an annotation, all pretty-printed. */
const RESPONSE_GROWTH_MAX = 8;
const RESPONSE_EXTRA_BYTES = 3 * 1024 * 1024;

/** The conversion webhooks of one API server. */
export class ConversionWebhooks {
  readonly #dependencies: Dependencies;
  readonly #requests: Counter;
  readonly #durations: Histogram;
  readonly #crdDurations: Histogram;

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies;
    const labelNames = ['result', 'failure_type'];
    this.#requests = dependencies.metrics.counter({
      name: 'apiserver_conversion_webhook_request_total',
      help: 'Calls of conversion webhooks.',
      labelNames,
    });
    this.#durations = dependencies.metrics.histogram({
      name: 'apiserver_conversion_webhook_duration_seconds',
      help: 'Duration of calls of conversion webhooks.',
      labelNames,
      buckets: [0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 30, 45, 60],
    });
    this.#crdDurations = dependencies.metrics.histogram({
      name: 'apiserver_crd_conversion_webhook_duration_seconds',
      help: 'Duration of calls of conversion webhooks, by CRD and versions.',
      labelNames: ['crd_name', 'from_version', 'to_version', 'succeeded'],
      buckets: Array.from({ length: 15 }, (_, power) => 0.001 * 2 ** power),
    });
  }

  /**
   * Converts in one review. kube-apiserver sends one object per review in practice, so a webhook
   * may never have seen more: if it mishandles a batch, it gets the objects one at a time.
   */
  async convert(request: ConversionRequest): Promise<readonly KubernetesObject[]> {
    try {
      return await this.#review(request);
    } catch (error) {
      if (request.objects.length === 1 || !hasResponded(error)) throw error;
    }
    const converted: KubernetesObject[] = [];
    for (const object of request.objects) {
      converted.push(...(await this.#review({ ...request, objects: [object] })));
    }
    return converted;
  }

  async #review(request: ConversionRequest): Promise<readonly KubernetesObject[]> {
    const { clock, random } = this.#dependencies;
    const { crd, objects, apiVersion, flow = AT_ONCE } = request;
    const accepted = textsAt(crd.webhook, 'conversionReviewVersions');
    const version = accepted.find((each) => REVIEW_VERSIONS.includes(each));
    if (version === undefined) throw new ConversionError('no supported conversion review versions');
    const review = { version, uid: newUid(random), objects, desiredApiVersion: apiVersion };
    const startMs = clock.monotonicMs();
    try {
      const body = await this.#post(request, review);
      const converted = await flow.run(convertedObjects(review, body));
      this.#observe(request, startMs);
      return converted;
    } catch (error) {
      if (error instanceof ReviewError) this.#observe(request, startMs, error.failureType);
      throw error;
    }
  }

  async #post({ crd, signal, flow }: ConversionRequest, review: Review): Promise<JsonObject> {
    const body = encodeJson(reviewBody(review));
    try {
      return await this.#dependencies.webhooks.post({
        clientConfig: objectAt(crd.webhook, 'clientConfig'),
        body,
        timeoutSeconds: TIMEOUT_SECONDS,
        responseBytesMax: body.length * RESPONSE_GROWTH_MAX + RESPONSE_EXTRA_BYTES,
        signal,
        flow,
      });
    } catch (error) {
      if (!(error instanceof WebhookError)) throw error;
      const message = `${errorSubject(review.objects[0])} failed: ${error.message}`;
      throw new ReviewError('call', message, error);
    }
  }

  #observe(
    { crd, objects, apiVersion }: ConversionRequest,
    startMs: number,
    failure?: FailureType,
  ): void {
    const labels =
      failure === undefined
        ? ['success', '']
        : ['failure', `conversion_webhook_${failure}_failure`];
    this.#requests.increment(labels);
    const seconds = (this.#dependencies.clock.monotonicMs() - startMs) / 1000;
    this.#durations.observe(labels, seconds);
    const succeeded = String(failure === undefined);
    for (const from of new Set(objects.map((each) => versionOf(each.apiVersion)))) {
      this.#crdDurations.observe([crd.name, from, versionOf(apiVersion), succeeded], seconds);
    }
  }
}

function versionOf(apiVersion = ''): string {
  return apiVersion.slice(apiVersion.indexOf('/') + 1);
}

/** Whether the webhook was reached and responded in time. */
function hasResponded(error: unknown): boolean {
  if (!(error instanceof ReviewError)) return false;
  const { cause } = error;
  if (!(cause instanceof WebhookError) || cause.statusCode !== undefined) return true;
  return cause.cause instanceof HttpsError && cause.cause.kind === 'tooLarge';
}
