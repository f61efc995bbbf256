/**
 * A member's background maintenance: compares its state with the others', scrubs it, flushes it and
 * enforces the quota. Corruption ends the member, and is recorded for its next start (S7).
 */
import { delay, type Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import type { Random } from '../../../base/ports/random';
import { automaticAlarms, type Alarms } from '../../alarm';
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

/** The state, settings and callbacks of {@link Upkeep}. */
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
  /** Sends to one member, or to all others (N10). */
  readonly send: (data: Uint8Array, to?: string) => void;
  /** Called after a full scrub has found no corruption. */
  readonly onWhole: () => Promise<void>;
  /** Called on corruption, after it was recorded. */
  readonly onDamage: (error: StoreError) => void;
  /** Called with an error that must end the process (R95). */
  readonly fail: (error: unknown) => void;
}

/** A failing disk may also hang, and the member must not serve corrupt data while it waits. */
const NOTE_TIMEOUT_MS = 1_000;

/** Runs the maintenance tasks until it is stopped. */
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
    // A manual alarm is never cleared here, and costs no history.
    const automatic = (): Alarms => automaticAlarms(state.alarms(), state.members().members);
    const alarms = new AlarmKeeper({
      alarms: automatic,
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
    this.#alarmCompactor = new AlarmCompactor({ ...options, alarms: automatic });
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

  /** Handles another member's state hashes. */
  receive(from: string, data: Uint8Array): void {
    this.#comparison.receive(from, data);
  }

  /** Called after each applied batch. */
  applied(): void {
    this.#comparison.applied();
  }

  /** Records corruption for the next start, and then notifies the owner. */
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
