/** Raises and clears the alarms that one member is responsible for, through the log. */
import type { Logger } from '../../../base/ports/logger';
import { hasAlarm, type Alarm, type Alarms } from '../../alarm';
import type { CommandBody } from '../../command';
import { isStoreError } from '../../errors';

/** What a keeper is made of. */
export interface AlarmKeeperOptions {
  readonly alarms: () => Alarms;
  readonly submit: (body: CommandBody) => Promise<unknown>;
  readonly logger: Logger;
  /** Told of what is not a failure of the store's table: the process must end (R95). */
  readonly fail: (error: unknown) => void;
}

/** Makes the alarms what they should be. */
export class AlarmKeeper {
  readonly #options: AlarmKeeperOptions;
  #isProposing = false;

  constructor(options: AlarmKeeperOptions) {
    this.#options = options;
  }

  get alarms(): Alarms {
    return this.#options.alarms();
  }

  /**
   * Proposes the change if there is one. Whoever is responsible calls this again and again: what
   * fails now, without a leader for instance, is tried again then.
   */
  set(alarm: Alarm, isRaised: boolean): void {
    const { alarms, submit, logger, fail } = this.#options;
    if (this.#isProposing || hasAlarm(alarms(), alarm.kind, alarm.memberId) === isRaised) return;
    this.#isProposing = true;
    const { kind, memberId } = alarm;
    submit({ kind: 'alarm', alarm, isRaised })
      .then(
        () => logger.warn(isRaised ? 'raised an alarm' : 'cleared an alarm', { kind, memberId }),
        (error: unknown) => {
          if (!isStoreError(error)) fail(error);
        },
      )
      .finally(() => (this.#isProposing = false));
  }
}
