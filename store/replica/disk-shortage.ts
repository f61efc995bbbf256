/** What a replica does while its state cannot be written: it takes no entries, and waits (S66). */
import { nullLogger } from '../../base/ports/logger';
import type { Wal } from '../../raft';
import { isShortage } from '../engine/level/errors';
import type { ReplicaOptions } from './replica-options';

/** Makes the state's writes wait for space instead of failing, until the replica stops. */
export class DiskShortage {
  readonly #engines: ReplicaOptions['engines'];
  readonly #stop = new AbortController();

  constructor({ engines, clock, logger = nullLogger }: ReplicaOptions, wal: Wal) {
    this.#engines = engines;
    const directory = engines.location;
    engines.waitOnShortage?.({
      clock,
      signal: this.#stop.signal,
      begin: (cause) => {
        logger.error('cannot write the state: rejecting writes for now', { directory, cause });
        return wal.yieldSpace();
      },
    });
  }

  /** Makes the writes that wait fail. */
  stop(): void {
    this.#stop.abort();
  }

  /** Rethrows any error but that of such a write, whose entries the WAL has for the next start. */
  readonly tolerate = (error: unknown): void => {
    if (!this.#stop.signal.aborted || !isShortage(error)) throw error;
  };

  /** Closes the state, without a flush if there is no space for one. */
  async close(state: { close(): Promise<void> }): Promise<void> {
    await state.close().catch(this.tolerate);
    await this.#engines.close();
  }
}
