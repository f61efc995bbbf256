/** One invocation of a webhook: its verdict, warnings, annotations, failure policy and metrics. */
import { API_SERVER_USER } from '../../auth';
import { objectAt } from '../../machinery/fields';
import { labelKeyProblems } from '../../machinery/name-validation';
import { ApiError, badRequest, internalError, quoted, timeout } from '../../machinery/status';
import { NoProcessError, WebhookError } from '../../webhook';
import type { AdmissionRequest, RequestView } from '../dynamic/request';
import type { AdmissionResponse } from './response-types';
import { exchangeReview } from './review';
import type { Webhook } from './webhook';

/** A webhook and what it is sent. */
export interface Invocation {
  readonly webhook: Webhook;
  readonly view: RequestView;
  /** The audit annotation that records an ignored failure. */
  readonly failedOpenKey: string;
  /** Applies the response if it allows the write. The failure policy covers a `WebhookError`. */
  readonly onAllowed?: (response: AdmissionResponse) => void;
}

class Denial extends ApiError {}

/** Resolves if the write may go on, and otherwise rejects with the `ApiError` for the client. */
export async function invoke(request: AdmissionRequest, invocation: Invocation): Promise<void> {
  const { attributes, parts, metrics } = request;
  const { name, spec } = invocation.webhook;
  const type = invocation.webhook.type === 'admit' ? 'admit' : 'validating';
  const startMs = parts.clock.monotonicMs();
  const observe = (code: number, rejection?: string): void => {
    const labels = [name, type, request.operation];
    const rejected = String(rejection !== undefined);
    const seconds = (parts.clock.monotonicMs() - startMs) / 1000;
    metrics.webhookDuration.observe([...labels, rejected], seconds);
    metrics.webhookRequests.increment([...labels, String(code), rejected]);
    if (rejection) metrics.webhookRejections.increment([...labels, rejection, String(code)]);
  };
  try {
    await call(request, invocation);
    observe(200);
  } catch (error) {
    // A client must not get past a webhook by disconnecting or by setting a short timeout.
    if (attributes.signal?.aborted === true) throw timeout();
    if (!(error instanceof WebhookError)) {
      if (error instanceof Denial) observe(error.code, 'no_error');
      else observe(0, 'apiserver_internal_error');
      throw error;
    }
    const isIgnored = spec['failurePolicy'] === 'Ignore';
    observe(error.statusCode ?? 503, isIgnored ? undefined : 'calling_webhook_error');
    // A controller retries, and warns if the failure lasts.
    const level = !isIgnored && attributes.user === API_SERVER_USER ? 'debug' : 'warn';
    parts.logger?.[level]('admission webhook failed', {
      webhook: name,
      ignored: isIgnored,
      cause: error.message,
    });
    if (!isIgnored) throw failure(name, error);
    metrics.webhookFailOpens.increment([name, type]);
    attributes.annotate(invocation.failedOpenKey, name);
  }
}

async function call(
  request: AdmissionRequest,
  { webhook, view, onAllowed }: Invocation,
): Promise<void> {
  const { attributes, parts } = request;
  const subject = `admission webhook ${quoted(webhook.name)}`;
  if (parts.webhooks === undefined) {
    throw new WebhookError('the admission plugins were created without "webhooks" in their parts');
  }
  if (parts.skipSimulatedWebhooks === true) {
    const clientConfig = objectAt(webhook.spec, 'clientConfig');
    const why = await parts.webhooks.whyNoProcess(clientConfig, attributes.signal);
    if (why !== undefined) {
      attributes.warn(`${subject} was skipped: ${why}`);
      return;
    }
  }
  // Only configurations that an old cluster stored can have other side effects.
  const { sideEffects } = webhook.spec;
  if (attributes.isDryRun && sideEffects !== 'None' && sideEffects !== 'NoneOnDryRun') {
    throw badRequest(`${subject} does not support dry run`);
  }
  const response = await exchangeReview(parts.webhooks, webhook, request, view);
  for (const [name, value] of Object.entries(response.auditAnnotations ?? {})) {
    const key = `${webhook.name}/${name}`;
    if (labelKeyProblems(key).length === 0) attributes.annotate(key, value);
  }
  for (const warning of response.warnings ?? []) attributes.warn(warning);
  if (response.allowed !== true) throw denial(subject, response);
  onAllowed?.(response);
}

function failure(name: string, error: WebhookError): ApiError {
  let cause: unknown = error;
  while (cause instanceof WebhookError) ({ cause } = cause);
  const isSimulated = cause instanceof NoProcessError && cause.isSimulated;
  const hint = isSimulated ? '; to skip it, start keelson with --skip-simulated-webhooks' : '';
  return internalError(`failed calling webhook ${quoted(name)}: ${error.message}${hint}`);
}

function denial(subject: string, { status = {} }: AdmissionResponse): Denial {
  const { code = 0, reason = '', message = '', details } = status;
  const why = message || reason;
  return new Denial({
    // HTTP has no codes above 599.
    code: code > 599 ? 500 : Math.max(code, 400),
    reason,
    message: `${subject} denied the request${why === '' ? ' without explanation' : `: ${why}`}`,
    ...(details === undefined ? {} : { details }),
  });
}
