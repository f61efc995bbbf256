/** Raises and clears the alarms that one member is responsible for, through the log. */
import type { Logger } from '../../../base/ports/logger';
import { hasAlarm, type Alarm, type Alarms } from '../../alarm';
import type { CommandBody } from '../../command';
import { isStoreError } from '../../errors';

export interface AlarmKeeperOptions {
  readonly alarms: () => Alarms;
  readonly submit: (body: CommandBody) => Promise<unknown>;
  readonly logger: Logger;
  /** Called with an error that is not a store error, and must end the process (R95). */
  readonly fail: (error: unknown) => void;
}

/** Proposes alarm changes, one at a time. */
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
   * Proposes the change, unless the alarm is already in that state. Callers repeat this
   * periodically, which retries a proposal that failed, for example without a leader. The
   * `cause` is for the log.
   */
  set(alarm: Alarm, isRaised: boolean, cause?: string): void {
    const { alarms, submit, logger, fail } = this.#options;
    if (this.#isProposing || hasAlarm(alarms(), alarm.kind, alarm.memberId) === isRaised) return;
    this.#isProposing = true;
    const { kind, memberId } = alarm;
    // Not `cause`: a line with that field counts as a failure, whose repeats are held back.
    const why = isRaised &&
      kind === 'noSpace' && {
        reason: cause ?? 'its data exceeds the quota',
        hint: 'keelson du shows what fills the store',
      };
    submit({ kind: 'alarm', alarm, isRaised })
      .then(
        () =>
          logger.warn(isRaised ? 'raised an alarm' : 'cleared an alarm', {
            kind,
            memberId,
            ...why,
          }),
        (error: unknown) => {
          if (!isStoreError(error)) fail(error);
        },
      )
      .finally(() => (this.#isProposing = false));
  }
}
