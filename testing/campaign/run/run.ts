/** One run: a round without faults, then rounds of a few faults, each followed by the check. */
import { assert, InvariantError } from '../../../base/assert';
import { CommandError } from '../../../base/failure';
import { delay, type Clock } from '../../../base/ports/clock';
import { SeededRandom } from '../../../base/ports/random';
import { describeWithCauses } from '../../../base/thrown';
import { seconds, type CampaignFault, type Scene } from '../faults/scene';
import type { Plan } from '../options';
import { formatStep, type Step } from '../schedule';
import type { Traffic } from '../traffic/traffic';
import { followBacklog } from './backlog';
import { findMistake, judgeRound, type JudgeOptions, type Verdict } from './judge';
import { isLeaseLapsing } from './leases';
import { Load } from './load';
import { monitor } from './monitor';
import type { Stage } from './stage';

export interface RunOptions {
  readonly plan: Plan;
  readonly stage: Stage;
  readonly clock: Clock;
  readonly faults: readonly CampaignFault[];
  readonly steps: Iterator<Step>;
  /** No fault starts after this time. */
  readonly totalMs: number;
  /** Unset for the runs that shrink a failure, whose load is known to work. */
  readonly isFirst: boolean;
}

export interface RunResult {
  /** The faults that took effect, by round. */
  readonly rounds: readonly (readonly Step[])[];
  readonly failure?: Verdict & { readonly afterMs: number; readonly timeline: readonly string[] };
}

const POLL_MS = 50;
/** A command may have to be compiled, or to install something, before its first request. */
const FIRST_REQUEST_MS = 120_000;
/** Once one copy has sent a request, the others may just have no work. */
const OTHER_COPIES_MS = 5000;
const CALM_MS = 2000;
/** Longer than a client's usual timeout, so that a load which reaches nothing has failed. */
const FIRST_LOAD_MS = 10_000;
const BROKEN_FAULTS_MAX = 3;
/** The load runs for this long before the first fault of a round, and after its last. */
const MARGIN_MS = 700;
const ROUND_FAULTS_MAX = 3;

export class Run {
  readonly #options: RunOptions;
  readonly #rounds: Step[][] = [];
  #load: Load | undefined;
  #brokenFaults = 0;
  /** The sides that the copies have been seen to use. */
  readonly #sides = new Set<Traffic>();

  constructor(options: RunOptions) {
    this.#options = options;
  }

  async play(): Promise<RunResult> {
    const { stage, clock } = this.#options;
    const { timeline } = stage;
    await using _monitor = monitor(stage, clock);
    let verdict: Verdict | undefined;
    try {
      verdict = await this.#playRounds();
    } finally {
      await this.#load?.stop().catch(() => undefined);
    }
    const rounds = this.#rounds.filter((steps) => steps.length > 0);
    if (verdict === undefined) return { rounds };
    timeline.event('verdict', verdict.kind === 'check' ? 'the check failed' : verdict.kind);
    const failure = { ...verdict, afterMs: timeline.elapsedMs, timeline: timeline.lastRound };
    return { rounds, failure };
  }

  async #playRounds(): Promise<Verdict | undefined> {
    const { stage, totalMs, clock } = this.#options;
    let verdict = await this.#playCalmRound();
    const endMs = clock.monotonicMs() + totalMs;
    let isOver = false;
    while (verdict === undefined && !isOver) {
      stage.timeline.nextRound();
      this.#startLoad();
      await this.#wait(MARGIN_MS);
      isOver = await this.#playFaults(endMs);
      await stage.cluster.heal();
      await this.#wait(MARGIN_MS);
      verdict = await this.#judge();
    }
    if (verdict !== undefined) return verdict;
    // Some mistakes show only when the copies go on.
    this.#startLoad();
    await this.#wait(CALM_MS);
    return this.#judge();
  }

  async #playCalmRound(): Promise<Verdict | undefined> {
    const { copies } = this.#options.stage;
    await Promise.all(copies.names.map((name) => copies.start(name)));
    this.#startLoad();
    if (!(await this.#until(async () => (await this.#countSeen()) > 0, FIRST_REQUEST_MS))) {
      throw new CommandError(
        `No copy sent a request within ${seconds(FIRST_REQUEST_MS)}, so no fault would reach ` +
          'it. It must connect as KEELSON_STORE, ETCDCTL_ENDPOINTS or KUBECONFIG say.',
      );
    }
    const areAllSeen = async (): Promise<boolean> =>
      (await this.#countSeen()) === copies.names.length;
    await this.#until(areAllSeen, OTHER_COPIES_MS);
    await this.#wait(CALM_MS);
    const hasLoadEnded = (): Promise<boolean> => Promise.resolve(this.#load?.hasEnded ?? true);
    if (this.#options.isFirst) await this.#until(hasLoadEnded, FIRST_LOAD_MS);
    await this.#load?.stop();
    await this.#requireWorkingCopy();
    const failure = this.#load?.onlyFailure;
    if (failure !== undefined) throw new CommandError(`The load fails without faults:\n${failure}`);
    return this.#judge();
  }

  /** Faults would test nothing if all copies crash before they get to a write. */
  async #requireWorkingCopy(): Promise<void> {
    const { copies, sides } = this.#options.stage;
    const crashes = [...copies.ownExits.values()].filter(({ isFailure }) => isFailure);
    const [crash] = crashes;
    if (crash === undefined || crashes.length < copies.names.length) return;
    const writes = (await Promise.all(sides.map((side) => side.requests(0)))).flat();
    if (writes.some(({ client, hasWritten }) => hasWritten && copies.names.includes(client)))
      return;
    const { name, how, output } = crash;
    throw new CommandError(`All copies crash without faults. ${name} ${how}:\n${output}`);
  }

  /** How many copies have sent a request. Rejects if one has crashed before its first. */
  async #countSeen(): Promise<number> {
    const { copies, sides } = this.#options.stage;
    let count = 0;
    for (const name of copies.names) {
      const exit = copies.ownExits.get(name);
      const seen = await Promise.all(sides.map((side) => side.hasSeen(name)));
      for (const side of sides.filter((_, at) => seen[at])) this.#sides.add(side);
      if (seen.includes(true)) count += 1;
      else if (exit?.isFailure === true && this.#rounds.length === 0) {
        throw new CommandError(`${name} ${exit.how} before its first request:\n${exit.output}`);
      }
    }
    return count;
  }

  /** Plays one round's faults, and resolves with whether the run is over. */
  async #playFaults(endMs: number): Promise<boolean> {
    const { stage, steps, clock } = this.#options;
    const played: Step[] = [];
    this.#rounds.push(played);
    await this.#countSeen();
    while (played.length < ROUND_FAULTS_MAX) {
      if (clock.monotonicMs() >= endMs) return true;
      const next = steps.next();
      if (next.done === true) return true;
      const fault = this.#options.faults.find(({ name }) => name === next.value.name);
      assert(fault !== undefined, 'a schedule names known faults', { step: next.value });
      if (!(await this.#inject(fault, next.value))) {
        stage.timeline.output('campaign', `${formatStep(next.value)} was skipped`);
        await this.#wait(POLL_MS);
        continue;
      }
      played.push(next.value);
      stage.signal.throwIfAborted();
      // The API's findings would end with its next restart.
      if (fault.endsRound === true || (await findMistake(this.#judging)) !== undefined) break;
    }
    return false;
  }

  /**
   * A fault can fail for the aftermath of the last one, such as an election. That says nothing
   * about the program, so the run goes on, unless several fail in a row.
   */
  async #inject(fault: CampaignFault, step: Step): Promise<boolean> {
    const { cluster, signal } = this.#options.stage;
    const scene = this.#sceneOf(step);
    try {
      const hasActed = await fault.run(scene);
      if (hasActed) this.#brokenFaults = 0;
      return hasActed;
    } catch (error) {
      const isBug = error instanceof TypeError || error instanceof InvariantError;
      if (signal.aborted || isBug || ++this.#brokenFaults >= BROKEN_FAULTS_MAX) throw error;
      scene.say(`given up: ${describeWithCauses(error)}`);
      await cluster.heal();
      await Promise.all(scene.copies.names.map((name) => scene.copies.start(name)));
      return false;
    }
  }

  #sceneOf(step: Step): Scene {
    const { stage, plan, clock } = this.#options;
    return {
      cluster: stage.cluster,
      store: stage.store,
      copies: stage.copies,
      sides: stage.sides.filter((side) => this.#sides.has(side)),
      clock,
      random: new SeededRandom(`${plan.seed}/fault-${step.number}`),
      say: (text) => stage.timeline.event('fault', `${formatStep(step)}: ${text}`),
      wait: (ms) => this.#wait(ms),
      until: (holds, timeoutMs) => this.#until(holds, timeoutMs),
      stopLoad: async () => this.#load?.stop(),
    };
  }

  #startLoad(): void {
    const { plan, stage, clock } = this.#options;
    const { load } = plan;
    if (load === undefined) return;
    const run = (signal: AbortSignal): Promise<string | undefined> =>
      stage.tasks.run('load', load, signal);
    this.#load = new Load({ run, clock, timeline: stage.timeline });
  }

  async #judge(): Promise<Verdict | undefined> {
    const { stage, plan } = this.#options;
    await this.#load?.stop();
    let verdict = await judgeRound(this.#judging);
    if (verdict !== undefined && verdict.kind !== 'check') {
      // Further requests can withdraw a finding, as by showing that a key needs no lock.
      this.#startLoad();
      await this.#wait(CALM_MS);
      await this.#load?.stop();
      verdict = await judgeRound(this.#judging);
    }
    const outcome = plan.check === undefined ? 'no finding' : 'passed';
    if (verdict === undefined) stage.timeline.event('check', outcome);
    return verdict;
  }

  get #judging(): JudgeOptions {
    const { stage, plan, clock } = this.#options;
    const { check, allowFindings, settleMs } = plan;
    return {
      cluster: stage.cluster,
      copies: stage.copies.names,
      allowFindings,
      check: async (signal) => check && stage.tasks.run('check', check, signal),
      settleMs,
      isLeaseLapsing: (sinceMs) => isLeaseLapsing(stage.store, sinceMs),
      // Without a load there is no backlog, and copies may write new keys for ever.
      isCatchingUp: followBacklog(plan.load ? [...this.#sides] : [], stage.copies.names),
      clock,
      signal: stage.signal,
    };
  }

  async #wait(ms: number): Promise<void> {
    const { clock, stage } = this.#options;
    await delay(clock, ms, stage.signal);
    stage.signal.throwIfAborted();
  }

  async #until(holds: () => Promise<boolean>, timeoutMs: number): Promise<boolean> {
    const { clock } = this.#options;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    while (!(await holds())) {
      if (clock.monotonicMs() >= deadlineMs) return false;
      await this.#wait(POLL_MS);
    }
    return true;
  }
}
