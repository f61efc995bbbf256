/**
 * `auth-seen.json`: the highest index at which this member or a peer had authentication enabled. A
 * state before that index may show it as disabled, which must not admit strangers (S51). That is so
 * for a member that lags, that replays the log to join, or whose last batches a crash has undone.
 */
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import type { StateStore } from '../../state';
import type { ReplicaConfig, ReplicaOptions } from '../replica-options';

const FILE = 'auth-seen.json';

type Options = Pick<ReplicaOptions, 'disk' | 'logger'> & {
  readonly config: Pick<ReplicaConfig, 'clusterId' | 'awaitsAuthentication'>;
};

/** Whether the member on `disk` has ever known authentication to be enabled. */
export async function hasSeenAuth(disk: Options['disk']): Promise<boolean> {
  // A file that cannot be read exists.
  return disk.readFile(FILE).then(
    (bytes) => bytes !== undefined,
    () => true,
  );
}

/** What a member knows of authentication beyond its state. */
export class AuthEvidence {
  readonly #options: Options;
  #index: number;
  #isAwaiting: boolean;
  #saved = Promise.resolve();

  private constructor(options: Options, index: number) {
    this.#options = options;
    this.#index = index;
    this.#isAwaiting = options.config.awaitsAuthentication === true;
  }

  /** Ignores the file of a cluster that a recovery has replaced. */
  static async open(options: Options): Promise<AuthEvidence> {
    const text = fromUtf8((await options.disk.readFile(FILE)) ?? new Uint8Array());
    const [, clusterId, index] = /^\{"clusterId":"(\w+)","index":(\d+)\}\n$/.exec(text) ?? [];
    return new AuthEvidence(options, clusterId === options.config.clusterId ? Number(index) : 0);
  }

  get index(): number {
    return this.#index;
  }

  /** Whether `state` lacks an `auth enable`, and so takes any caller for root. */
  isAheadOf(state: Pick<StateStore, 'auth' | 'applied'>): boolean {
    return (
      this.isAwaiting(state) || (!state.auth().isEnabled && state.applied().index < this.#index)
    );
  }

  /** Whether the settings demand authentication, and no state has shown it since the start. */
  isAwaiting(state: Pick<StateStore, 'auth'>): boolean {
    return (this.#isAwaiting &&= !state.auth().isEnabled);
  }

  /** Records that authentication was enabled at `index`. */
  note(index: number): void {
    if (!Number.isSafeInteger(index) || index <= this.#index) return;
    this.#index = index;
    const { config, disk, logger } = this.#options;
    const text = `${JSON.stringify({ clusterId: config.clusterId, index })}\n`;
    this.#saved = this.#saved
      .then(() => disk.replaceFile(FILE, utf8(text)))
      .catch((error: unknown) => logger?.warn(`failed to write ${FILE}`, { error: String(error) }));
  }

  /** Resolves when the file is written. */
  saved(): Promise<void> {
    return this.#saved;
  }
}
