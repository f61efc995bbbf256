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

/** Measures one step: of one plugin, or of all together. */
class StepTimer {
  readonly #clock: Clock;
  readonly #histogram: Histogram;
  readonly #labels: readonly string[];
  /** Cached by operation and outcome, so that a write's many steps need no series lookups. */
  readonly #series = new Map<string, HistogramSeries>();

  constructor(clock: Clock, histogram: Histogram, labels: readonly string[]) {
    this.#clock = clock;
    this.#histogram = histogram;
    this.#labels = labels;
  }

  async time<T>(operation: Operation, run: () => Promise<T>): Promise<T> {
    const startMs = this.#clock.monotonicMs();
    let isRejected = true;
    try {
      const result = await run();
      isRejected = false;
      return result;
    } finally {
      const seconds = (this.#clock.monotonicMs() - startMs) / 1000;
      this.#seriesOf(operation, isRejected).observe(seconds);
    }
  }

  #seriesOf(operation: Operation, isRejected: boolean): HistogramSeries {
    const key = isRejected ? `${operation} rejected` : operation;
    const known = this.#series.get(key);
    if (known !== undefined) return known;
    const labels = [...this.#labels, operation.toUpperCase(), String(isRejected)];
    const series = this.#histogram.series(labels);
    this.#series.set(key, series);
    return series;
  }
}

/** A plugin with the timers of its steps. */
interface TimedPlugin {
  readonly plugin: AdmissionPlugin;
  readonly admit: StepTimer;
  readonly validate: StepTimer;
}

/** The plugins of a server in Kubernetes' order (K74). */
export class AdmissionChain {
  readonly #plugins: readonly TimedPlugin[];
  /** The plugins that apply to each resource, so that a write skips the others. */
  readonly #byResource = new Map<string, readonly TimedPlugin[]>();
  readonly #admit: StepTimer;
  readonly #validate: StepTimer;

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
    this.#admit = new StepTimer(clock, steps, ['admit']);
    this.#validate = new StepTimer(clock, steps, ['validate']);
    this.#plugins = plugins.map((plugin) => ({
      plugin,
      admit: new StepTimer(clock, controllers, [plugin.name, 'admit']),
      validate: new StepTimer(clock, controllers, [plugin.name, 'validate']),
    }));
  }

  /** Returns the mutated object, or undefined for a deletion. Throws a plugin's `ApiError`. */
  mutate(attributes: AdmissionAttributes): Promise<KubernetesObject | undefined> {
    return this.#admit.time(attributes.operation, async () => {
      const reinvocation = new Reinvocation();
      const object = await this.#mutateOnce(attributes, reinvocation);
      if (!reinvocation.isRequested) return object;
      reinvocation.round = 1;
      return this.#mutateOnce({ ...attributes, object }, reinvocation);
    });
  }

  /** Resolves if every plugin accepts the write, and otherwise throws the first `ApiError`. */
  validate(attributes: AdmissionAttributes): Promise<void> {
    const { operation } = attributes;
    return this.#validate.time(operation, async () => {
      for (const { plugin, validate } of this.#pluginsFor(attributes)) {
        const run = plugin.validate?.bind(plugin, attributes);
        if (run !== undefined) await validate.time(operation, run);
      }
    });
  }

  async #mutateOnce(
    attributes: AdmissionAttributes,
    reinvocation: Reinvocation,
  ): Promise<KubernetesObject | undefined> {
    let current = attributes;
    for (const { plugin, admit } of this.#pluginsFor(attributes)) {
      if (plugin.mutate === undefined) continue;
      const mutate = plugin.mutate.bind(plugin, current, reinvocation);
      const object = await admit.time(attributes.operation, mutate);
      // Most plugins leave most objects as they are.
      if (object !== current.object) current = { ...current, object };
    }
    return current.object;
  }

  #pluginsFor({ resource }: AdmissionAttributes): readonly TimedPlugin[] {
    const name = groupResourceName(resource);
    const known = this.#byResource.get(name);
    if (known !== undefined) return known;
    const found = this.#plugins.filter(({ plugin }) => plugin.resources?.includes(name) ?? true);
    this.#byResource.set(name, found);
    return found;
  }
}
