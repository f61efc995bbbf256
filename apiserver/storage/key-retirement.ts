/**
 * Changes the encryption rules of a running server (K78). Its caches hold decrypted objects, so
 * they would hide one that needs a removed key until the next start, when the key may be destroyed.
 * A removed key therefore still decrypts, and health warns, until the store has no such object.
 */
import { fromUtf8, keyAfter, prefixRangeEnd, utf8 } from '../../base/encoding/bytes';
import { delay, type Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import { isStoreError, type Kv, type ListResult } from '../../store/index';
import type { Encryption } from './encryption';
import type { EncryptionRule } from './encryption-config';

const PAGE_SIZE = 100;
const SEARCH_AGAIN_MS = 5_000;

type Rules = readonly EncryptionRule[];

export interface RetirementContext {
  readonly kv: Pick<Kv, 'get' | 'list'>;
  /** The prefix of the API server's keys. The default is `/registry`. */
  readonly keyPrefix?: string | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

type NeedsRetired = (key: Uint8Array, stored: Uint8Array) => boolean;

/** An object that only a removed key or provider can read. */
interface Holdout {
  readonly needsRetired: NeedsRetired;
  readonly key: Uint8Array;
}

/** Replaces the rules of one `Encryption`. */
export class KeyRetirement {
  readonly #encryption: Encryption;
  readonly #context: RetirementContext;
  #rules: Rules;
  #retired: readonly Rules[] = [];

  /** `rules` are those that `encryption` has now. */
  constructor(encryption: Encryption, rules: Rules, context: RetirementContext) {
    this.#encryption = encryption;
    this.#rules = rules;
    this.#context = context;
  }

  /** The rules apply at once. Resolves when the earlier ones are forgotten, or these replaced. */
  async replace(rules: Rules): Promise<void> {
    const { logger, signal } = this.#context;
    const encryption = this.#encryption;
    this.#retired = [...this.#retired, this.#rules];
    this.#rules = rules;
    encryption.use(rules, this.#retired);
    if (this.#endangered().length > 0) {
      encryption.warning = 'searching for objects that need a removed encryption key or provider';
      const isOver = (): boolean => signal.aborted || this.#rules !== rules;
      await this.#untilUnneeded(isOver);
      if (isOver()) return;
      logger.info('no stored object needs a removed encryption key or provider');
    }
    this.#retired = [];
    encryption.use(rules);
    encryption.warning = undefined;
  }

  async #untilUnneeded(isOver: () => boolean): Promise<void> {
    const { clock, logger, signal } = this.#context;
    let known: Holdout | undefined;
    for (;;) {
      // The pause also lets the writes end that were encrypted under the earlier rules.
      await delay(clock, SEARCH_AGAIN_MS, signal);
      if (isOver()) return;
      try {
        if (known !== undefined && (await this.#remains(known))) continue;
        known = await this.#search();
      } catch (error) {
        if (!isStoreError(error) && !signal.aborted) throw error;
        continue;
      }
      if (known === undefined || isOver()) return;
      this.#encryption.warning =
        `${fromUtf8(known.key)} needs an encryption key or provider that was removed, and cannot ` +
        'be read after a restart: put that back, or rewrite every object of the resource';
      logger.error(this.#encryption.warning);
    }
  }

  async #remains({ needsRetired, key }: Holdout): Promise<boolean> {
    const { keyValue } = await this.#context.kv.get(key);
    return keyValue !== undefined && needsRetired(key, keyValue.value);
  }

  /** The prefixes to search, each with its test of a value. */
  #endangered(): readonly (readonly [prefix: string, NeedsRetired])[] {
    const encryption = this.#encryption;
    const { keyPrefix = '/registry' } = this.#context;
    const parts = encryption
      .endangered()
      .map(([prefix, resource]): [string, NeedsRetired] => [
        prefix,
        (key, stored) => encryption.needsRetired(resource, key, stored),
      ]);
    // The server never opens the objects of a CRD that serves no version.
    if (encryption.removedKeys().length > 0) {
      parts.push([`${keyPrefix}/`, (key, stored) => encryption.needsRemovedKey(key, stored)]);
    }
    return parts;
  }

  async #search(): Promise<Holdout | undefined> {
    const { kv, signal } = this.#context;
    for (const [prefix, needsRetired] of this.#endangered()) {
      const end = prefixRangeEnd(utf8(prefix));
      for (let start: Uint8Array | undefined = utf8(prefix); start !== undefined;) {
        const page: ListResult = await kv.list({ start, end }, { limit: PAGE_SIZE, signal });
        const found = page.keyValues.find(({ key, value }) => needsRetired(key, value));
        if (found !== undefined) return { needsRetired, key: Uint8Array.from(found.key) };
        const last = page.keyValues.at(-1);
        start = page.more && last !== undefined ? keyAfter(last.key) : undefined;
      }
    }
    return undefined;
  }
}
