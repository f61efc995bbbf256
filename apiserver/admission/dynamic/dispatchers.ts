/** The lazily loaded part of the webhook and policy plugins. */
import { MetricsRegistry } from '../../../base/metrics';
import type { KubernetesObject } from '../../machinery/object';
import type { AdmissionParts } from '../parts';
import type { AdmissionAttributes } from '../plugin';
import { applyMutatingPolicies } from '../policy/mutating';
import { checkValidatingPolicies } from '../policy/validating';
import type { Reinvocation } from '../reinvocation';
import { callMutatingWebhooks } from '../webhooks/mutating';
import { callValidatingWebhooks } from '../webhooks/validating';
import type { Configurations } from './configurations';
import { DynamicMetrics } from './metrics';
import { AdmissionRequest } from './request';

type Mutate = (
  attributes: AdmissionAttributes,
  configurations: Configurations,
  reinvocation: Reinvocation,
) => Promise<KubernetesObject | undefined>;

type Validate = (attributes: AdmissionAttributes, configurations: Configurations) => Promise<void>;

/** What each plugin does with a write. */
export interface Dispatchers {
  readonly MutatingAdmissionPolicy: Mutate;
  readonly MutatingAdmissionWebhook: Mutate;
  readonly ValidatingAdmissionPolicy: Validate;
  readonly ValidatingAdmissionWebhook: Validate;
}

/** Registers the metrics and binds the dispatchers to a server. */
export function createDispatchers(parts: AdmissionParts): Dispatchers {
  const metrics = new DynamicMetrics(parts.metrics ?? new MetricsRegistry());
  const bind =
    <Rest extends unknown[], Result>(run: (request: AdmissionRequest, ...rest: Rest) => Result) =>
    (attributes: AdmissionAttributes, ...rest: Rest): Result =>
      run(new AdmissionRequest(attributes, parts, metrics), ...rest);
  return {
    MutatingAdmissionPolicy: bind(applyMutatingPolicies),
    MutatingAdmissionWebhook: bind(callMutatingWebhooks),
    ValidatingAdmissionPolicy: bind(checkValidatingPolicies),
    ValidatingAdmissionWebhook: bind(callValidatingWebhooks),
  };
}
