/**
 * Takes a backup whenever the newest one is an interval old. The files are the only record, so a
 * restart continues the schedule, and any number of missed backups is made up for by one.
 *
 *   list files -> wait until due -> save and verify -> delete the oldest -> wait until due ...
 *                                        | failure
 *                                        +-> report, wait 5 s, 10 s, ... at most the interval
 */
import { backoff } from '../../base/backoff';
import { describeFailure } from '../../base/failure';
import { delay, type Clock } from '../../base/ports/clock';
import type { BackupDirectory } from './backup-directory';
import type { BackupSchedule } from '../../setup/settings/backup-options';
import type { BackupStatus } from './status';
import { describeBackupFailure } from './unwritable';

export interface BackupSchedulerOptions {
  readonly schedule: BackupSchedule;
  readonly files: Pick<BackupDirectory, 'list' | 'save' | 'prune'>;
  /** If so at the start, a backup is due at once, so that its failure does not wait for hours. */
  readonly seemsUnwritable?: () => Promise<boolean>;
  readonly clock: Clock;
  readonly log: (level: 'info' | 'warn' | 'error', line: string) => void;
  /** Called at the start and after each change. */
  readonly onStatus: (status: BackupStatus) => void;
}

const FIRST_RETRY_MS = 5_000;
/** Timers stand still while a machine is suspended, so a long wait rereads the wall clock. */
const WAIT_STEP_MS = 60_000;
/** A hung network file system returns no error, so a slow attempt is reported as a failure. */
const STALLED_MS = 15 * 60_000;

/** The backup loop of one supervisor. */
export class BackupScheduler {
  readonly #options: BackupSchedulerOptions;
  #status: BackupStatus;
  /** Whether the backups of earlier runs were found. */
  #hasListed = false;
  #seemsUnwritable = false;

  constructor(options: BackupSchedulerOptions) {
    this.#options = options;
    const { directory, intervalMs, keep } = options.schedule;
    const settings = { directory, intervalSeconds: intervalMs / 1000, keep };
    this.#status = { ...settings, latest: null, failure: null, failuresTotal: 0 };
  }

  /** Runs until `signal` aborts. Failures are reported, never thrown. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, schedule } = this.#options;
    const retryMs = { first: FIRST_RETRY_MS, max: schedule.intervalMs };
    let failures = 0;
    while (!signal.aborted) {
      try {
        await this.#step(signal);
        failures = 0;
      } catch (error) {
        this.#fail(describeBackupFailure(error, schedule.directory), signal);
        await delay(clock, backoff(retryMs, failures++), signal);
      }
    }
  }

  async #step(signal: AbortSignal): Promise<void> {
    const { clock, files, seemsUnwritable } = this.#options;
    if (!this.#hasListed) {
      if (seemsUnwritable)
        this.#seemsUnwritable = await this.#reportingStall(seemsUnwritable(), signal);
      const backups = await this.#reportingStall(files.list(clock.wallMs()), signal);
      this.#hasListed = true;
      this.#update({ latest: backups.at(-1) ?? null, failure: null });
      return;
    }
    const waitMs = this.#msUntilDue();
    if (waitMs > 0) await delay(clock, Math.min(waitMs, WAIT_STEP_MS), signal);
    else await this.#reportingStall(this.#backUp(signal), signal);
  }

  #msUntilDue(): number {
    const { latest } = this.#status;
    if (latest === null || this.#seemsUnwritable) return 0;
    const ageMs = this.#options.clock.wallMs() - Date.parse(latest.time);
    // A negative age means that the clock was set back, by any amount.
    return ageMs < 0 ? 0 : this.#options.schedule.intervalMs - ageMs;
  }

  async #backUp(signal: AbortSignal): Promise<void> {
    const { clock, files, schedule, log } = this.#options;
    const latest = await files.save(clock.wallMs(), signal);
    this.#seemsUnwritable = false;
    log('info', `backup saved: ${latest.file} (${latest.bytes} bytes)`);
    // The backup counts even if the deletion fails; retrying both would fill the directory.
    this.#status = { ...this.#status, latest };
    try {
      await files.prune(latest, schedule.keep);
    } catch (error) {
      this.#fail(`cannot delete old backups: ${describeFailure(error)}`, signal);
      return;
    }
    this.#update({ failure: null });
  }

  async #reportingStall<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
    const cancel = this.#options.clock.after(STALLED_MS, () =>
      this.#fail(`still running after ${STALLED_MS / 60_000} minutes`, signal),
    );
    signal.addEventListener('abort', cancel);
    try {
      return await work;
    } finally {
      signal.removeEventListener('abort', cancel);
      cancel();
    }
  }

  #fail(message: string, signal: AbortSignal): void {
    // Stopping the cluster interrupts a running backup.
    if (signal.aborted) return;
    const { clock, log, schedule } = this.#options;
    log('error', `backup to ${schedule.directory} failed: ${message}`);
    const time = new Date(clock.wallMs()).toISOString();
    this.#update({ failure: { time, message }, failuresTotal: this.#status.failuresTotal + 1 });
  }

  #update(change: Partial<BackupStatus>): void {
    this.#status = { ...this.#status, ...change };
    this.#options.onStatus(this.#status);
  }
}
