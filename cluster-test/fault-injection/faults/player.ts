/** Plays a schedule on a cluster: injects and heals each fault on time, and records when. */
import { SeededRandom } from '../../../base/ports/random';
import type { Breach } from '../check/verdict';
import { Violation } from '../check/violation';
import type { Observer } from '../harness/observer';
import type { TestCluster } from '../harness/test-cluster';
import type { FaultSpan } from '../harness/time-line';
import type { RunningWorkloads } from '../load';
import type { Ongoing } from '../../../testing/faults/table/fault';
import type { PlannedFault } from './schedule';

/** The cluster to play a schedule on, and when to stop. */
export interface PlayerOptions {
  readonly cluster: TestCluster;
  readonly observer: Observer;
  readonly workloads: RunningWorkloads;
  readonly seed: string;
  /** No fault starts after this time, even if it was delayed by others. */
  readonly totalMs: number;
  /** On abort, no more faults start, and the active ones are healed at once. */
  readonly signal: AbortSignal;
  readonly onChange: (span: FaultSpan) => void;
}

/** How long a cluster without faults may take to become healthy. */
const RECOVERY_MS = 120_000;
/** Longer than any command's timeout. A step may wait for a replica that never starts again. */
const STEP_MS_MAX = 10 * 60_000;
const LOOK_MS = 100;

/** Plays one schedule, and collects its fault spans and problems. */
export class Player {
  /** In the order in which they began. */
  readonly spans: FaultSpan[] = [];
  readonly skipped: { readonly name: string; readonly reason: string }[] = [];
  /** Faults that could not be injected or healed, and failures to recover. */
  readonly problems: string[] = [];
  /** What the checks beside a fault have found. */
  readonly violations: Breach[] = [];
  readonly counts: Record<string, number> = {};
  readonly #options: PlayerOptions;
  readonly #startMs = performance.now();
  readonly #ongoing = new Map<PlannedFault, Promise<void>>();

  constructor(options: PlayerOptions) {
    this.#options = options;
  }

  /** Resolves when all faults are healed and all members are healthy. */
  async play(schedule: readonly PlannedFault[]): Promise<void> {
    // A delayed fault delays the later ones too, which keeps their spacing.
    let lateMs = 0;
    for (const planned of schedule) {
      await this.#pause(this.#startMs + planned.atMs + lateMs - performance.now());
      const dueMs = performance.now();
      await this.#turnOf(planned);
      lateMs += performance.now() - dueMs;
      const { signal, totalMs } = this.#options;
      if (signal.aborted || performance.now() > this.#startMs + totalMs) break;
      const done = this.#run(planned).finally(() => this.#ongoing.delete(planned));
      this.#ongoing.set(planned, done);
    }
    await Promise.all(this.#ongoing.values());
    await this.#recovered();
  }

  /**
   * Waits for conflicting faults. `isAlone` ones overlap none, nor do two membership changes, or
   * two of the same pressure.
   */
  async #turnOf({ fault }: PlannedFault): Promise<void> {
    const inTheWay = [...this.#ongoing].filter(
      ([{ fault: other }]) =>
        fault.isAlone === true ||
        other.isAlone === true ||
        (fault.group === 'members' && other.group === 'members') ||
        (fault.group === 'pressure' && other === fault),
    );
    await Promise.all(inTheWay.map(([, done]) => done));
    if (fault.isAlone === true) await this.#recovered();
  }

  async #run({ number, fault, forMs }: PlannedFault): Promise<void> {
    const { cluster, observer, workloads, seed } = this.#options;
    const reason = fault.obstacle?.(cluster);
    if (reason !== undefined) {
      this.skipped.push({ name: fault.name, reason });
      return;
    }
    const { name, group } = fault;
    const startMs = performance.now();
    try {
      const random = new SeededRandom(`${seed}/fault-${number}`);
      const count = (what: string, more = 1): void => {
        this.counts[what] = (this.counts[what] ?? 0) + more;
      };
      const leader = (): string | undefined => observer.leader?.name;
      const scene = { cluster, observer, workloads, random, count, leader, given: {} };
      const ongoing = await inTime(fault.begin(scene));
      const note = this.#note({ name, group, ...told(ongoing), startMs, endMs: Infinity });
      await this.#pause(forMs);
      await inTime(ongoing.heal()).catch((error: unknown) => {
        if (!(error instanceof Violation)) throw error;
        const what = `${name} (${ongoing.what}): ${error.message}`;
        this.violations.push({ rule: error.rule, what, records: [] });
      });
      note(performance.now());
    } catch (error) {
      this.problems.push(`${name}: ${error instanceof Error ? error.message : String(error)}`);
    }
  }

  #note(span: FaultSpan): (endMs: number) => void {
    const place = this.spans.push(span) - 1;
    this.#options.onChange(span);
    return (endMs) => {
      const ended = { ...span, endMs };
      this.spans[place] = ended;
      this.#options.onChange(ended);
    };
  }

  async #recovered(): Promise<void> {
    const { observer } = this.#options;
    const deadlineMs = performance.now() + RECOVERY_MS;
    while (!observer.isWhole) {
      if (performance.now() > deadlineMs) {
        const members = observer.now.members.map(({ name, role }) => `${name} ${role}`).join(', ');
        this.problems.push(`still unhealthy ${RECOVERY_MS / 1_000} s after healing: ${members}`);
        return;
      }
      await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
    }
  }

  #pause(ms: number): Promise<void> {
    const { signal } = this.#options;
    if (ms <= 0 || signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const done = (): void => {
        clearTimeout(timer);
        signal.removeEventListener('abort', done);
        resolve();
      };
      const timer = setTimeout(done, ms);
      signal.addEventListener('abort', done);
    });
  }
}

async function inTime<T>(step: T | Promise<T>): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    const error = new Error(`not injected or healed within ${STEP_MS_MAX / 60_000} minutes`);
    timer = setTimeout(() => reject(error), STEP_MS_MAX);
  });
  return Promise.race([step, late]).finally(() => clearTimeout(timer));
}

function told({ what, targets }: Ongoing): Pick<FaultSpan, 'what' | 'targets'> {
  return { what, targets };
}
