/** The lifecycle shared by a replica and an API server that run in this process. */
import type { Clock } from '../base/ports/clock';
import type { Logger } from '../base/ports/logger';
import type { Random } from '../base/ports/random';
import { describeWithCauses } from '../base/thrown';
import type { BackupStatus } from '../backup/schedule/status';

/** What the caller provides to a service. */
export interface ServiceContext {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Shows advice to the person who started the service. */
  readonly hint?: (message: string) => void;
}

/** A service that is up. */
export interface RunningService {
  readonly addresses: readonly string[];
  /** What a member with separate ports advertises to clients. */
  readonly clientUrls?: readonly string[];
  /** The address for health and metrics, if they have a listener of their own. */
  readonly metrics?: string;
  /** Resolves when it ended by itself, rejects if it failed; absent: it never does. */
  readonly ended?: Promise<void>;
  /** Looks at the certificate files now. Never rejects. */
  renewCertificates(): Promise<void> | void;
  /** Takes the state of the supervisor's backups, to show it. */
  readonly reportBackups?: (status: BackupStatus) => void;
  /** Stops gracefully. */
  close(): Promise<void>;
}

/** Registers how to release a resource that was just acquired. */
export type Defer = (release: () => unknown) => void;

/**
 * Runs `start`, and releases what it deferred, in reverse order, when the service is closed or
 * fails to start. A failed start thus leaves no lock, port or timer in the caller's process.
 */
export async function startService<Service extends object>(
  logger: Logger,
  start: (defer: Defer) => Promise<Service>,
): Promise<Service & Pick<RunningService, 'close'>> {
  const releases: (() => unknown)[] = [];
  let closing: Promise<void> | undefined;
  const close = (): Promise<void> => (closing ??= releaseAll(releases));
  try {
    return { ...(await start((release) => releases.unshift(release))), close };
  } catch (error) {
    await close().catch((cause: unknown) => {
      logger.warn('cleanup after a failed start failed', { error: describeWithCauses(cause) });
    });
    throw error;
  }
}

/** Runs every release even if one fails, then throws the first error. */
async function releaseAll(releases: readonly (() => unknown)[]): Promise<void> {
  const errors: unknown[] = [];
  for (const release of releases) {
    try {
      await release();
    } catch (error) {
      errors.push(error);
    }
  }
  if (errors.length > 0) throw errors[0];
}
