/** What validating policies add to the audit event of one write. */
import { textAt, textsAt } from '../../machinery/fields';
import type { KubernetesObject } from '../../machinery/object';
import { escapeLikeGo } from '../../schema';
import type { AdmissionAttributes } from '../plugin';
import type { Violation } from './decisions';

const FAILURE_KEY = 'validation.policy.admission.k8s.io/validation_failure';
const VALUE_BYTES_MAX = 10 * 1024;

/** Collects the annotations of all bindings and parameters. */
export class AuditAnnotations {
  readonly #values = new Map<string, Set<string>>();
  #failure: string | undefined;

  /** Different values of one key are joined. */
  add(key: string, value: string): void {
    const cut = Buffer.from(value).subarray(0, VALUE_BYTES_MAX).toString();
    this.#values.getOrInsertComputed(key, () => new Set()).add(cut);
  }

  /** Kubernetes records only the first violation of a write. */
  addViolation(binding: KubernetesObject, { message, expressionIndex }: Violation): void {
    const record = {
      message,
      policy: textAt(binding, 'spec', 'policyName'),
      binding: binding.metadata.name,
      expressionIndex,
      validationActions: textsAt(binding, 'spec', 'validationActions'),
    };
    this.#failure ??= escapeLikeGo(JSON.stringify([record]));
  }

  publish(attributes: AdmissionAttributes): void {
    if (this.#failure !== undefined) attributes.annotate(FAILURE_KEY, this.#failure);
    for (const [key, values] of this.#values) attributes.annotate(key, [...values].join(', '));
  }
}
