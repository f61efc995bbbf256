/**
 * The admission stage (K66): every plugin may mutate the object, in order, and then every plugin
 * may reject the result. Reads are not admitted. The duration of each step is measured (K65).
 */
import type { Clock } from '../../base/ports/clock';
import type { Histogram, MetricsRegistry } from '../../base/metrics';
import { groupResourceName, type KubernetesObject } from '../machinery/object';
import type { AdmissionAttributes, AdmissionPlugin } from './plugin';
import { Reinvocation } from './reinvocation';

/** The plugins of each phase, by the phase's name in metrics. */
type Phases = Readonly<Record<'admit' | 'validate', readonly AdmissionPlugin[]>>;

interface Meters {
  readonly clock: Clock;
  readonly phases: Histogram;
  readonly plugins: Histogram;
}

const OPERATION_LABELS = {
  create: 'CREATE',
  update: 'UPDATE',
  delete: 'DELETE',
  connect: 'CONNECT',
};

/** Times one phase of one write. Each step begins when the one before it ends. */
class PhaseTimer {
  readonly #meters: Meters;
  readonly #phase: keyof Phases;
  readonly #operation: string;
  readonly #startMs: number;
  #lastMs: number;

  constructor(meters: Meters, phase: keyof Phases, { operation }: AdmissionAttributes) {
    this.#meters = meters;
    this.#phase = phase;
    this.#operation = OPERATION_LABELS[operation];
    this.#startMs = this.#lastMs = meters.clock.monotonicMs();
  }

  /** A rejection ends the phase too. */
  endStep({ name }: AdmissionPlugin, isRejected: boolean): void {
    const nowMs = this.#meters.clock.monotonicMs();
    const labels = [name, this.#phase, this.#operation, String(isRejected)];
    this.#meters.plugins.observe(labels, (nowMs - this.#lastMs) / 1000);
    this.#lastMs = nowMs;
    if (isRejected) this.end(true);
  }

  end(isRejected: boolean): void {
    const labels = [this.#phase, this.#operation, String(isRejected)];
    this.#meters.phases.observe(labels, (this.#lastMs - this.#startMs) / 1000);
  }
}

/** The plugins of a server in Kubernetes' order (K74). */
export class AdmissionChain {
  readonly #meters: Meters;
  readonly #phases: Phases;
  /** The plugins that apply to each resource, so that a write skips the others. */
  readonly #byResource = new Map<string, Phases>();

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
    this.#meters = {
      clock,
      phases: histogram('step', 'Time of all plugins together.'),
      plugins: histogram('controller', 'Time of each plugin.', 'name'),
    };
    this.#phases = {
      admit: plugins.filter((plugin) => plugin.mutate !== undefined),
      validate: plugins.filter((plugin) => plugin.validate !== undefined),
    };
  }

  /** Returns the mutated object, or undefined for a deletion. Throws a plugin's `ApiError`. */
  async mutate(attributes: AdmissionAttributes): Promise<KubernetesObject | undefined> {
    const timer = new PhaseTimer(this.#meters, 'admit', attributes);
    const reinvocation = new Reinvocation();
    let current = attributes;
    do {
      for (const plugin of this.#phasesFor(attributes).admit) {
        let isRejected = true;
        try {
          const object = await plugin.mutate?.(current, reinvocation);
          isRejected = false;
          // Most plugins leave most objects as they are.
          if (object !== current.object) current = { ...current, object };
        } finally {
          timer.endStep(plugin, isRejected);
        }
      }
    } while (reinvocation.nextRound());
    timer.end(false);
    return current.object;
  }

  /** Resolves if every plugin accepts the write, and otherwise throws the first `ApiError`. */
  async validate(attributes: AdmissionAttributes): Promise<void> {
    const timer = new PhaseTimer(this.#meters, 'validate', attributes);
    for (const plugin of this.#phasesFor(attributes).validate) {
      let isRejected = true;
      try {
        await plugin.validate?.(attributes);
        isRejected = false;
      } finally {
        timer.endStep(plugin, isRejected);
      }
    }
    timer.end(false);
  }

  #phasesFor({ resource }: AdmissionAttributes): Phases {
    const name = groupResourceName(resource);
    const known = this.#byResource.get(name);
    if (known !== undefined) return known;
    const applies = (plugin: AdmissionPlugin): boolean => plugin.resources?.includes(name) ?? true;
    const { admit, validate } = this.#phases;
    const found = { admit: admit.filter(applies), validate: validate.filter(applies) };
    this.#byResource.set(name, found);
    return found;
  }
}
