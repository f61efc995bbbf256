/** The webhooks of a list of configurations, and whether a write goes to one. */
import { objectsAt, textAt } from '../../machinery/fields';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import { forbidden } from '../../machinery/status';
import { candidateLookup, type CandidateLookup } from '../dynamic/candidates';
import { meetsConditions, type ConditionOwner } from '../dynamic/match-conditions';
import { matchWebhook } from '../dynamic/matching';
import type { AdmissionRequest, RequestView } from '../dynamic/request';

/** One item of a configuration's `webhooks`. */
export interface Webhook extends ConditionOwner {
  readonly configuration: string;
}

/** The webhooks that may match a write, each after its position in the order of calls. */
export const CANDIDATE_WEBHOOKS: Readonly<Record<'admit' | 'validate', CandidateLookup<Webhook>>> =
  {
    admit: candidateLookup((all) => webhooksOf(all, 'admit'), rulesOf),
    validate: candidateLookup((all) => webhooksOf(all, 'validate'), rulesOf),
  };

function rulesOf({ spec }: Webhook): readonly JsonObject[] {
  return objectsAt(spec, 'rules');
}

function webhooksOf(
  configurations: readonly KubernetesObject[],
  type: Webhook['type'],
): readonly Webhook[] {
  return configurations.flatMap((configuration) =>
    objectsAt(configuration, 'webhooks').map((spec: JsonObject) => ({
      name: textAt(spec, 'name'),
      kind: 'webhook',
      type,
      spec,
      configuration: configuration.metadata.name ?? '',
    })),
  );
}

/** Returns what to send to a webhook, or undefined if the write does not match it. */
export async function viewFor(
  webhook: Webhook,
  request: AdmissionRequest,
): Promise<RequestView | undefined> {
  const match = await matchWebhook(webhook.spec, request);
  if (match === undefined) return undefined;
  const view = await request.view(match);
  const isMet = await meetsConditions(webhook, request, view);
  if (!(isMet instanceof Error)) return isMet ? view : undefined;
  throw forbidden(request.attributes.resource, request.attributes.name, isMet.message);
}
