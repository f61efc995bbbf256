/**
 * What a member does of its own accord for its state, clients or not: compares it with the others',
 * reads it again, flushes it, and keeps it small. Damage ends the member, and its next start knows
 * of it (S7).
 */
import { delay, type Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import type { Random } from '../../../base/ports/random';
import type { CommandBody } from '../../command';
import { isStoreError, type StoreError } from '../../errors';
import { corrupt } from '../../mvcc';
import { AlarmCompactor } from './alarm-compactor';
import { AlarmKeeper } from './alarm-keeper';
import type { ReplicaState } from '../replica-state';
import { RestFlush } from './rest-flush';
import { Scrubber } from './scrubber';
import { SpaceKeeper } from './space-keeper';
import { StateComparison } from './state-comparison';
import { TableChecker } from './table-checker';

/** What it is made of. */
export interface UpkeepOptions {
  readonly memberId: string;
  /** For messages: where the state lies. */
  readonly location: string;
  readonly state: ReplicaState;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly quotaBytes: number;
  readonly isLeader: () => boolean;
  readonly submit: (body: CommandBody) => Promise<unknown>;
  /** Says something to one member, or to all others (T10). */
  readonly send: (data: Uint8Array, to?: string) => void;
  /** The whole state was read, and is what was written. */
  readonly onWhole: () => Promise<void>;
  /** Told of damage that was met here, after it was noted. */
  readonly onDamage: (error: StoreError) => void;
  /** Told of what must end the process (R95). */
  readonly fail: (error: unknown) => void;
}

/** A disk that is damaged may also hang; wrong answers must not wait for it. */
const NOTE_TIMEOUT_MS = 1_000;

/** Works until it is stopped. */
export class Upkeep {
  readonly #options: UpkeepOptions;
  readonly #comparison: StateComparison;
  readonly #space: SpaceKeeper;
  readonly #alarmCompactor: AlarmCompactor;
  readonly #scrubber: Scrubber;
  readonly #tableChecker: TableChecker;
  readonly #restFlush: RestFlush;

  constructor(options: UpkeepOptions) {
    this.#options = options;
    const { memberId, location, state, clock, random, logger, fail } = options;
    const alarms = new AlarmKeeper({
      alarms: () => state.alarms(),
      submit: options.submit,
      logger,
      fail,
    });
    const common = { memberId, state, clock, logger, alarms, fail };
    this.#comparison = new StateComparison({
      ...common,
      isLeader: options.isLeader,
      send: options.send,
      onOutvoted: (what) => this.damaged(corrupt(location, what)),
    });
    this.#space = new SpaceKeeper({ ...common, quotaBytes: options.quotaBytes });
    this.#alarmCompactor = new AlarmCompactor(options);
    this.#restFlush = new RestFlush({
      state,
      clock,
      fail: (error) => {
        if (isStoreError(error) && error.code === 'STORE_CORRUPT') this.damaged(error);
        else fail(error);
      },
    });
    this.#tableChecker = new TableChecker({
      clock,
      logger,
      check: (pause) => state.upkeep.checkUsedFiles(pause),
      onCorruption: (error) => this.#onFailedCheck(error),
    });
    this.#tableChecker.run().catch(fail);
    this.#scrubber = new Scrubber({
      ...common,
      random: random.fork('scrubber'),
      scrub: async (pause) => {
        const bytes = await state.upkeep.scrub(pause);
        await options.onWhole();
        return bytes;
      },
      onDamage: (error) => this.#onFailedCheck(error),
    });
  }

  /** Another member says something about its state. */
  receive(from: string, data: Uint8Array): void {
    this.#comparison.receive(from, data);
  }

  /** More is applied. */
  applied(): void {
    this.#comparison.applied(this.#options.state.applied().index);
  }

  /** Somebody has met damage: it is noted for the next start, then the owner is told. */
  damaged(error: StoreError): void {
    const { state, clock, onDamage } = this.#options;
    const isNoted = new AbortController();
    const timeout = delay(clock, NOTE_TIMEOUT_MS, isNoted.signal);
    void Promise.race([state.condemn(error), timeout]).then(() => {
      isNoted.abort();
      onDamage(error);
    });
  }

  /** A sole voter keeps running so that its data can be salvaged, but any read may be stale. */
  #onFailedCheck(error: StoreError): void {
    const { state, memberId } = this.#options;
    const { voters } = state.applied().confState;
    if (voters.length === 1 && voters[0] === memberId) this.#comparison.markCorrupt();
    this.damaged(error);
  }

  stop(): void {
    this.#comparison.stop();
    this.#space.stop();
    this.#alarmCompactor.stop();
    this.#scrubber.stop();
    this.#tableChecker.stop();
    this.#restFlush.stop();
  }
}
