/** The metrics of webhooks, match conditions and policies, under Kubernetes' names. */
import type { Counter, Histogram, MetricsRegistry } from '../../../base/metrics';

const WEBHOOK = ['name', 'type', 'operation'];
const CONDITION = ['name', 'kind', 'type', 'operation'];
const POLICY = ['policy', 'policy_binding', 'error_type'];
const POLICY_BUCKETS = [0.0000005, 0.001, 0.01, 0.1, 1];

/** The instruments of one server. */
export class DynamicMetrics {
  readonly webhookDuration: Histogram;
  readonly webhookRequests: Counter;
  readonly webhookRejections: Counter;
  readonly webhookFailOpens: Counter;
  readonly conditionDuration: Histogram;
  readonly conditionErrors: Counter;
  readonly conditionExclusions: Counter;
  readonly mutationDuration: Histogram;
  readonly mutations: Counter;
  readonly validationDuration: Histogram;
  readonly validations: Counter;

  constructor(registry: MetricsRegistry) {
    this.webhookDuration = registry.histogram({
      name: 'apiserver_admission_webhook_admission_duration_seconds',
      help: 'Duration of admission webhook calls.',
      labelNames: [...WEBHOOK, 'rejected'],
      buckets: [0.005, 0.025, 0.1, 0.5, 1, 2.5, 10, 25],
    });
    this.webhookRequests = registry.counter({
      name: 'apiserver_admission_webhook_request_total',
      help: 'Admission webhook calls.',
      labelNames: [...WEBHOOK, 'code', 'rejected'],
    });
    this.webhookRejections = registry.counter({
      name: 'apiserver_admission_webhook_rejection_count',
      help: 'Requests rejected because a webhook denied them or failed.',
      labelNames: [...WEBHOOK, 'error_type', 'rejection_code'],
    });
    this.webhookFailOpens = registry.counter({
      name: 'apiserver_admission_webhook_fail_open_count',
      help: 'Failed webhook calls that the failure policy ignored.',
      labelNames: ['name', 'type'],
    });
    this.conditionDuration = registry.histogram({
      name: 'apiserver_admission_match_condition_evaluation_seconds',
      help: 'Time spent evaluating match conditions.',
      labelNames: CONDITION,
      buckets: [0.001, 0.005, 0.01, 0.025, 0.1, 0.2, 0.25],
    });
    this.conditionErrors = registry.counter({
      name: 'apiserver_admission_match_condition_evaluation_errors_total',
      help: 'Match conditions that failed to evaluate.',
      labelNames: CONDITION,
    });
    this.conditionExclusions = registry.counter({
      name: 'apiserver_admission_match_condition_exclusions_total',
      help: 'Requests that a match condition excluded.',
      labelNames: CONDITION,
    });
    this.mutationDuration = registry.histogram({
      name: 'apiserver_mutating_admission_policy_check_duration_seconds',
      help: 'Duration of the mutations of policies.',
      labelNames: POLICY,
      buckets: POLICY_BUCKETS,
    });
    this.mutations = registry.counter({
      name: 'apiserver_mutating_admission_policy_check_total',
      help: 'Mutations that policies evaluated.',
      labelNames: POLICY,
    });
    this.validationDuration = registry.histogram({
      name: 'apiserver_validating_admission_policy_check_duration_seconds',
      help: 'Duration of the validations of policies that were false or failed.',
      labelNames: [...POLICY, 'enforcement_action'],
      buckets: POLICY_BUCKETS,
    });
    this.validations = registry.counter({
      name: 'apiserver_validating_admission_policy_check_total',
      help: 'Validations of policies that were false or failed, by the action taken.',
      labelNames: [...POLICY, 'enforcement_action'],
    });
  }
}
