/** Calls the validating webhooks that match a write, in parallel. */
import type { Configurations } from '../dynamic/configurations';
import type { AdmissionRequest } from '../dynamic/request';
import { invoke, type Invocation } from './invoke';
import { CANDIDATE_WEBHOOKS, viewFor } from './webhook';

const FAILED_OPEN = 'failed-open.validating.webhook.admission.k8s.io';

/** Waits for all webhooks, whose warnings count too, and rejects with the earliest rejection. */
export async function callValidatingWebhooks(
  request: AdmissionRequest,
  configurations: Configurations,
): Promise<void> {
  const invocations: Invocation[] = [];
  const all = configurations.validatingwebhookconfigurations;
  for (const [, webhook] of CANDIDATE_WEBHOOKS.validate(all, request.attributes)) {
    const view = await viewFor(webhook, request);
    if (view === undefined) continue;
    const failedOpenKey = `${FAILED_OPEN}/round_0_index_${invocations.length}`;
    invocations.push({ webhook, view, failedOpenKey });
  }
  const calls = invocations.map((invocation) => invoke(request, invocation));
  await Promise.all(calls).finally(() => Promise.allSettled(calls));
}
