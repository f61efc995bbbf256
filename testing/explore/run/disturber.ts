/**
 * Carries out one plan, with the server's faults and signals to the operator.
 *
 *   waiting ──(point or first step reached)──> hiding ──(quiet)──> over
 *
 * While it is hiding, the operator is down or one of its watches is silent. The other disturbances
 * go straight to `over`.
 */
import type { FaultSpec, FaultStatus, RequestMatch } from '../../../apiserver/workbench-surface';
import { groupResourceName } from '../../../apiserver/machinery/object';
import type { Disturbance, PointDisturbance } from '../model/plans';
import { countWrites } from '../model/points';
import type { StartUp } from '../model/recording';
import type { Operator } from './operator';
import type { Recorder } from './recorder';
import type { Testbed } from './testbed';

const POINT_ACTIONS = {
  kill: { action: 'commit-then-hold' },
  timeout: { action: 'commit-then-timeout' },
  stale: { action: 'hold' },
  error: { action: 'error', code: 500 },
  conflict: { action: 'conflict' },
} as const satisfies Record<PointDisturbance['kind'], FaultSpec>;

/** Hiding ends after this many repeats of a request: a looping operator would never go quiet. */
const HIDDEN_REPEATS_MAX = 15;

export interface DisturberParts {
  readonly testbed: Testbed;
  readonly recorder: Recorder;
  readonly operator: Operator;
  /** See `RunRequest`. The run is `hiding` while the response is held. */
  readonly isDelayOnly?: boolean;
  /** The start-up that the run begins after. */
  readonly skipped: StartUp | undefined;
}

/** The state of one run's disturbance. */
export class Disturber {
  phase: 'waiting' | 'hiding' | 'over' = 'waiting';
  readonly #disturbance: Disturbance;
  readonly #parts: DisturberParts;
  #pointFault: string | undefined;
  #silenceFault: string | undefined;
  #isCanceled = false;

  constructor(disturbance: Disturbance, parts: DisturberParts) {
    this.#disturbance = disturbance;
    this.#parts = parts;
  }

  /** Call it before the operator starts. After a skipped start-up, it waits for the first step. */
  async arm(): Promise<void> {
    const disturbance = this.#disturbance;
    if (!('point' in disturbance)) return;
    const { skipped, recorder } = this.#parts;
    if (skipped !== undefined && recorder.step === 0) return;
    const { verb, resource, subresource, namespace, name, fields, occurrence } = disturbance.point;
    const served = this.#parts.testbed.parts.resources.served();
    // The operator or a step may be the one to install its CRD. `poll` tries again.
    if (!served.some((each) => groupResourceName(each) === resource)) return;
    const match = {
      verb,
      resource: subresource === '' ? resource : `${resource}/${subresource}`,
      ...(namespace !== '' && { namespace }),
      name,
    } as RequestMatch;
    const changes = fields.length > 0 ? fields : (true as const);
    const past = skipped === undefined ? 0 : countWrites(disturbance.point, skipped);
    const schedule = { changes, after: Math.max(0, occurrence - 1 - past), times: 1 };
    const action = POINT_ACTIONS[this.#parts.isDelayOnly === true ? 'kill' : disturbance.kind];
    this.#pointFault = await this.#addFault({ ...action, ...schedule, match });
  }

  /** Makes the rest of the run a clean one. Call it only before any disturbance. */
  async cancel(): Promise<void> {
    if (this.#isCanceled) return;
    this.#isCanceled = true;
    if (this.#pointFault === undefined) return;
    await this.#parts.testbed.control('DELETE', `faults/${this.#pointFault}`);
  }

  /** Whether the operator is to stay unaware beyond the end of this step. */
  hidesBeyond(step: number): boolean {
    const disturbance = this.#disturbance;
    return this.phase === 'hiding' && 'lastStep' in disturbance && step < disturbance.lastStep;
  }

  async beforeStep(step: number): Promise<void> {
    const disturbance = this.#disturbance;
    if (this.#isCanceled || 'point' in disturbance || step !== disturbance.firstStep) return;
    if (disturbance.kind === 'relist') return this.#silence(disturbance.resource);
    await this.#parts.operator.kill();
    await this.#parts.recorder.note('keelson', 'kills the operator');
    this.phase = 'hiding';
  }

  /** Acts on a point that was reached. */
  async poll(): Promise<void> {
    const { testbed, recorder } = this.#parts;
    const disturbance = this.#disturbance;
    if (this.phase === 'hiding' && this.#silenceFault !== undefined) {
      if (recorder.repeatCount > HIDDEN_REPEATS_MAX) await this.reveal();
    }
    if (this.#isCanceled || this.phase !== 'waiting' || !('point' in disturbance)) return;
    if (this.#pointFault === undefined) return this.arm();
    const route = `faults/${this.#pointFault}`;
    if ((await testbed.control<FaultStatus>('GET', route)).fired === 0) return;
    await this.#onPoint(disturbance, () => testbed.control('DELETE', route));
  }

  /** Ends the hiding: restarts the operator, or lets its watch catch up or expire. */
  async reveal(): Promise<void> {
    const { testbed, recorder, operator } = this.#parts;
    const disturbance = this.#disturbance;
    this.phase = 'over';
    if (this.#parts.isDelayOnly === true) return this.cancel();
    if (this.#silenceFault === undefined) {
      await recorder.note('keelson', 'starts the operator');
      return operator.start();
    }
    if (disturbance.kind === 'relist') {
      await recorder.note('keelson', 'ends the watch with 410 Gone');
      const match = { resource: disturbance.resource };
      const expiry = await this.#addFault({ action: 'watch-expire', match });
      await testbed.control('DELETE', `faults/${expiry}`);
    } else await recorder.note('keelson', 'delivers the withheld events');
    await testbed.control('DELETE', `faults/${this.#silenceFault}`);
  }

  async #onPoint(
    { kind, point }: PointDisturbance,
    release: () => Promise<unknown>,
  ): Promise<void> {
    const { recorder, operator } = this.#parts;
    this.phase = 'over';
    if (this.#parts.isDelayOnly === true) this.phase = 'hiding';
    else if (kind === 'kill') {
      await operator.kill();
      await release();
      await recorder.note(
        'keelson',
        'kills the operator before it sees the response, and restarts it',
      );
      await operator.start();
    } else if (kind === 'stale') {
      await this.#silence(point.resource);
      await release();
    }
  }

  async #silence(resource: string): Promise<void> {
    const { recorder } = this.#parts;
    this.#silenceFault = await this.#addFault({ action: 'watch-silence', match: { resource } });
    await recorder.note('keelson', `withholds the events of ${resource}`);
    this.phase = 'hiding';
  }

  async #addFault(spec: FaultSpec): Promise<string> {
    const { testbed } = this.#parts;
    const body = { ...spec, match: { ...spec.match, user: testbed.operatorUsers } };
    return (await testbed.control<FaultStatus>('POST', 'faults', { body })).id;
  }
}
