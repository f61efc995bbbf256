/** Calls the mutating webhooks that match a write in turn, each with the result of the last. */
import type { FeatureGates } from '../../features';
import { textAt } from '../../machinery/fields';
import { isJsonArray, isJsonObject, parseJson, stringifyJson } from '../../machinery/json';
import type { Json, KubernetesObject } from '../../machinery/object';
import { OBJECT_VALUES_MAX } from '../../machinery/size-budget';
import { internalError, quoted } from '../../machinery/status';
import { goJsonType, WebhookError } from '../../webhook';
import type { Configurations } from '../dynamic/configurations';
import { patchObject } from '../dynamic/json-patch';
import type { AdmissionRequest, RequestView } from '../dynamic/request';
import type { Reinvocation } from '../reinvocation';
import { invoke } from './invoke';
import type { AdmissionResponse } from './response-types';
import { CANDIDATE_WEBHOOKS, viewFor, type Webhook } from './webhook';

/** Returns the mutated object. */
export async function callMutatingWebhooks(
  request: AdmissionRequest,
  configurations: Configurations,
  reinvocation: Reinvocation,
): Promise<KubernetesObject | undefined> {
  const log = reinvocation.begin('webhooks', request.object);
  const webhooks = CANDIDATE_WEBHOOKS.admit(
    configurations.mutatingwebhookconfigurations,
    request.attributes,
  );
  for (const [index, webhook] of webhooks) {
    const key = `${webhook.configuration}/${webhook.name}`;
    const view = log.shouldInvoke(key) ? await viewFor(webhook, request) : undefined;
    if (view === undefined) continue;
    const auditKey = `webhook.admission.k8s.io/round_${reinvocation.round}_index_${index}`;
    if (await mutateWith(webhook, request, view, auditKey)) log.objectChanged();
    log.invoked(key, textAt(webhook.spec, 'reinvocationPolicy'));
  }
  log.output = await request.result();
  return log.output;
}

/** Returns whether the webhook changed the object. */
async function mutateWith(
  webhook: Webhook,
  request: AdmissionRequest,
  view: RequestView,
  auditKey: string,
): Promise<boolean> {
  const { attributes } = request;
  const { configuration, name } = webhook;
  let mutated = false;
  const onAllowed = (response: AdmissionResponse): void => {
    const patch = decodePatch(response, request.parts.gates);
    if (patch.length === 0) return;
    if (view.object === undefined) {
      throw internalError(
        `admission webhook ${quoted(name)} attempted to modify the object, ` +
          'which is not supported for this operation',
      );
    }
    const { patchType = '' } = response;
    if (patchType !== 'JSONPatch')
      throw new WebhookError(`unsupported patch type ${quoted(patchType)}`);
    const result = patchObject(view.object, patch);
    if (result.kind !== 'patched') throw internalError(result.message);
    mutated = request.mutate(view, result.value);
    const record = { configuration, webhook: name, patch, patchType };
    attributes.annotate(`patch.${auditKey}`, stringifyJson(record));
  };
  try {
    const failedOpenKey = `failed-open.mutation.${auditKey}`;
    await invoke(request, { webhook, view, failedOpenKey, onAllowed });
    return mutated;
  } finally {
    const record = { configuration, webhook: name, mutated };
    attributes.annotate(`mutation.${auditKey}`, stringifyJson(record));
  }
}

function decodePatch({ patch }: AdmissionResponse, gates: FeatureGates): readonly Json[] {
  if (patch === undefined || patch.length === 0) return [];
  const undecodable = (problem: string): Error =>
    gates.isEnabled('UndecodablePatchFailsWebhook')
      ? new WebhookError(`received undecodable patch in webhook response: ${problem}`)
      : internalError(problem);
  const wrongType = (value: Json, type: string): Error =>
    undecodable(`json: cannot unmarshal ${goJsonType(value)} into Go value of type ${type}`);
  const parsed = parseJson(patch, { valuesMax: OBJECT_VALUES_MAX });
  if (parsed.kind === 'invalid') throw undecodable(parsed.message);
  const operations = parsed.value ?? [];
  if (!isJsonArray(operations)) throw wrongType(operations, 'jsonpatch.Patch');
  const malformed = operations.find((each) => each !== null && !isJsonObject(each));
  if (malformed !== undefined) throw wrongType(malformed, 'jsonpatch.Operation');
  return operations;
}
