/**
 * A durable cluster records in one key which resources it encrypts. A server that is started
 * without the configuration would otherwise store them in plain text.
 */
import type { EncryptionRule } from '../../apiserver/storage';
import { keyOf, whenReachable, type VersionedStore } from '../../apiserver/stored-version';
import { fromUtf8, utf8 } from '../../base/encoding/bytes';
import { CommandError } from '../../base/failure';
import { delay } from '../../base/ports/clock';
import { isStoreError, type Kv, type Revision } from '../../store';

const NAME = 'encrypted-resources';
const RETRY_MS = 5_000;

type Store = VersionedStore & { readonly kv: Pick<Kv, 'optimisticDelete'> };

/** For a server without a configuration. Throws a `CommandError` if the cluster encrypts. */
export async function checkUnencrypted(store: VersionedStore): Promise<void> {
  const key = keyOf(store, NAME);
  const { keyValue } = await whenReachable(store, () => store.kv.get(key));
  if (keyValue === undefined) return;
  throw new CommandError(
    `This cluster encrypts ${fromUtf8(keyValue.value)}, which would now be stored in plain text. ` +
      'Pass its --encryption-provider-config. To turn encryption off, first run once with ' +
      '"identity" as the first provider, and rewrite the objects. If the keys are lost, add ' +
      '--allow-undecodable to that run, and delete the objects that it cannot read.',
  );
}

/** Keeps the record equal to a server's rules. A store that is down or full gets it later. */
export class EncryptionRecord {
  readonly #store: Store;
  #names = '';
  /** Undefined until the server has started. */
  #writing: Promise<void> | undefined;

  constructor(store: Store) {
    this.#store = store;
  }

  /** Takes the rules that are now in force. */
  update(rules: readonly EncryptionRule[]): void {
    const encrypting = rules.filter(({ forms }) => forms[0]?.kind !== 'identity');
    this.#names = [...new Set(encrypting.flatMap(({ resources }) => resources))].join(', ');
    this.#writing = this.#writing?.then(() => this.#write());
  }

  /** Call it after the start, so that a failed one records nothing. Waits for the first attempt. */
  async begin(): Promise<void> {
    const first = this.#tryWrite();
    this.#writing = first.then((isDone) => (isDone ? undefined : this.#write()));
    await first;
  }

  async #write(): Promise<void> {
    const { clock, signal } = this.#store;
    while (!signal.aborted && !(await this.#tryWrite())) await delay(clock, RETRY_MS, signal);
  }

  async #tryWrite(): Promise<boolean> {
    const { kv } = this.#store;
    const names = this.#names;
    const key = keyOf(this.#store, NAME);
    try {
      const { keyValue } = await kv.get(key);
      if (names === (keyValue === undefined ? '' : fromUtf8(keyValue.value))) return true;
      const revision = keyValue?.modRevision ?? (0 as Revision);
      const { succeeded } = await (names === ''
        ? kv.optimisticDelete(key, revision)
        : kv.optimisticPut(key, utf8(names), revision));
      return succeeded;
    } catch (error) {
      if (!isStoreError(error)) throw error;
      return false;
    }
  }
}
