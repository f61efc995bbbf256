/** Renews certificates while `keelson up` runs. Its processes reload them. */
import type { Cancel, Clock } from '../base/ports/clock';

const CHECK_MS = 12 * 60 * 60 * 1000;

export interface RenewalOptions {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly log: (line: string) => void;
  /** Issues what is due, and resolves with whether anything was. */
  readonly issue: () => Promise<boolean>;
  /** Passes the certificates on. It runs also if none is new, since it may have failed before. */
  readonly publish: (isNew: boolean) => void;
}

/** Checks twice a day, until `signal` aborts. */
export function watchCertificates({ clock, signal, log, issue, publish }: RenewalOptions): void {
  let cancel: Cancel | undefined;
  const renew = async (): Promise<void> => {
    const isNew = await issue();
    publish(isNew);
    if (isNew) log('certificates were renewed');
  };
  const schedule = (): void => {
    if (signal.aborted) return;
    cancel = clock.after(CHECK_MS, () => {
      void renew()
        .catch((error: unknown) => log(`certificate renewal failed: ${String(error)}`))
        .then(schedule);
    });
  };
  signal.addEventListener('abort', () => cancel?.(), { once: true });
  schedule();
}
