/**
 * The admission stage (K66): every plugin may mutate the object, in order, and then every plugin
 * may reject the result. Reads are not admitted. The duration of each step is measured (K65).
 */
import type { Clock } from '../../base/ports/clock';
import type { Histogram, HistogramSeries, MetricsRegistry } from '../../base/metrics';
import { groupResourceName, type KubernetesObject } from '../machinery/object';
import type { AdmissionAttributes, AdmissionPlugin } from './plugin';
import { Reinvocation } from './reinvocation';

type Operation = AdmissionAttributes['operation'];

/** The durations of one step: of one plugin, or of all together. */
class StepDurations {
  readonly #histogram: Histogram;
  readonly #labels: readonly string[];
  /** Cached by operation and outcome, so that a write's many steps need no series lookups. */
  readonly #series = new Map<string, HistogramSeries>();

  constructor(histogram: Histogram, labels: readonly string[]) {
    this.#histogram = histogram;
    this.#labels = labels;
  }

  observe(operation: Operation, isRejected: boolean, ms: number): void {
    const key = isRejected ? `${operation} rejected` : operation;
    let series = this.#series.get(key);
    if (series === undefined) {
      const labels = [...this.#labels, operation.toUpperCase(), String(isRejected)];
      series = this.#histogram.series(labels);
      this.#series.set(key, series);
    }
    series.observe(ms / 1000);
  }
}

/** A plugin's turn in one phase. */
interface Step {
  readonly plugin: AdmissionPlugin;
  readonly durations: StepDurations;
}

/** Times one phase of one write. Each step begins when the one before it ends. */
class PhaseTimer {
  readonly #clock: Clock;
  readonly #operation: Operation;
  readonly #total: StepDurations;
  readonly #startMs: number;
  #lastMs: number;

  constructor(clock: Clock, operation: Operation, total: StepDurations) {
    this.#clock = clock;
    this.#operation = operation;
    this.#total = total;
    this.#startMs = this.#lastMs = clock.monotonicMs();
  }

  /** A rejection ends the phase too. */
  endStep({ durations }: Step, isRejected: boolean): void {
    const nowMs = this.#clock.monotonicMs();
    durations.observe(this.#operation, isRejected, nowMs - this.#lastMs);
    this.#lastMs = nowMs;
    if (isRejected) this.end(true);
  }

  end(isRejected: boolean): void {
    this.#total.observe(this.#operation, isRejected, this.#lastMs - this.#startMs);
  }
}

/** The steps of both phases. */
interface Steps {
  readonly admit: readonly Step[];
  readonly validate: readonly Step[];
}

/** The plugins of a server in Kubernetes' order (K74). */
export class AdmissionChain {
  readonly #clock: Clock;
  readonly #steps: Steps;
  /** The steps that apply to each resource, so that a write skips the others. */
  readonly #byResource = new Map<string, Steps>();
  readonly #admit: StepDurations;
  readonly #validate: StepDurations;

  constructor(
    plugins: readonly AdmissionPlugin[],
    { clock, metrics }: { readonly clock: Clock; readonly metrics: MetricsRegistry },
  ) {
    const histogram = (what: string, help: string, ...labels: string[]): Histogram =>
      metrics.histogram({
        name: `apiserver_admission_${what}_admission_duration_seconds`,
        help,
        labelNames: [...labels, 'type', 'operation', 'rejected'],
        buckets: [0.005, 0.025, 0.1, 0.5, 1, 2.5],
      });
    const steps = histogram('step', 'Time of all plugins together.');
    const controllers = histogram('controller', 'Time of each plugin.', 'name');
    const stepsOf = (method: 'mutate' | 'validate', type: string): readonly Step[] =>
      plugins
        .filter((plugin) => plugin[method] !== undefined)
        .map((plugin) => ({
          plugin,
          durations: new StepDurations(controllers, [plugin.name, type]),
        }));
    this.#clock = clock;
    this.#admit = new StepDurations(steps, ['admit']);
    this.#validate = new StepDurations(steps, ['validate']);
    this.#steps = { admit: stepsOf('mutate', 'admit'), validate: stepsOf('validate', 'validate') };
  }

  /** Returns the mutated object, or undefined for a deletion. Throws a plugin's `ApiError`. */
  async mutate(attributes: AdmissionAttributes): Promise<KubernetesObject | undefined> {
    const timer = new PhaseTimer(this.#clock, attributes.operation, this.#admit);
    const reinvocation = new Reinvocation();
    let current = attributes;
    do {
      for (const step of this.#stepsFor(attributes).admit) {
        let isRejected = true;
        try {
          const object = await step.plugin.mutate?.(current, reinvocation);
          isRejected = false;
          // Most plugins leave most objects as they are.
          if (object !== current.object) current = { ...current, object };
        } finally {
          timer.endStep(step, isRejected);
        }
      }
    } while (reinvocation.nextRound());
    timer.end(false);
    return current.object;
  }

  /** Resolves if every plugin accepts the write, and otherwise throws the first `ApiError`. */
  async validate(attributes: AdmissionAttributes): Promise<void> {
    const timer = new PhaseTimer(this.#clock, attributes.operation, this.#validate);
    for (const step of this.#stepsFor(attributes).validate) {
      let isRejected = true;
      try {
        await step.plugin.validate?.(attributes);
        isRejected = false;
      } finally {
        timer.endStep(step, isRejected);
      }
    }
    timer.end(false);
  }

  #stepsFor({ resource }: AdmissionAttributes): Steps {
    const name = groupResourceName(resource);
    const known = this.#byResource.get(name);
    if (known !== undefined) return known;
    const applies = ({ plugin }: Step): boolean => plugin.resources?.includes(name) ?? true;
    const { admit, validate } = this.#steps;
    const found = { admit: admit.filter(applies), validate: validate.filter(applies) };
    this.#byResource.set(name, found);
    return found;
  }
}
