/**
 * The tables that LevelDB was opened with before they were verified (S72). They are verified in the
 * background, and at once for a read that needs them. A read's result counts only when these have
 * passed:
 *
 * - the tables that it may have used, by their keys;
 * - all tables that have left their level by the time it ends. A merge can spread one damaged key
 *   over its whole output.
 *
 * A start verifies everything first on a disk without hard links, after damage was found, and after
 * three crashes in a row during this check.
 */
import { isAborted } from '../../../../base/async/is-aborted';
import { mark } from '../../../../base/mark';
import { delay, type Clock } from '../../../../base/ports/clock';
import type { Logger } from '../../../../base/ports/logger';
import { describeWithCauses } from '../../../../base/thrown';
import { isCorruption, storeError, type StoreError } from '../../../errors';
import type { LevelTable } from '../formats/manifest';
import type { UnverifiedLinks } from './unverified-links';
import { logVerification } from './log-progress';
import { inLevels, tablesRead, type ReadSpan } from './read-spans';

/** The pause after a check that could not read its table, as for lack of descriptors. */
const RETRY_MS = 1_000;

/** The linked tables, none of level 0, and what verifying them needs. */
export interface UnverifiedOptions {
  readonly tables: readonly LevelTable[];
  readonly links: UnverifiedLinks;
  readonly clock: Clock;
  readonly logger: Logger;
  /** What the start has already found in one of them. */
  readonly damage?: StoreError;
}

/** Knows which tables of a database may be trusted. */
export class UnverifiedTables {
  readonly #options: UnverifiedOptions;
  readonly #pending: Set<LevelTable>;
  /** Pending tables that have left their level. */
  readonly #displaced = new Set<LevelTable>();
  /** The tables that are still where they were, pending or not. */
  #levels: readonly (readonly LevelTable[])[];
  readonly #running = new Map<LevelTable, Promise<void>>();
  readonly #damaged = new Map<LevelTable, Error>();
  readonly #outcome: PromiseWithResolvers<void> = Promise.withResolvers();
  readonly #stop = new AbortController();
  #firstDamage: StoreError | undefined;
  /** Set once merges are followed. */
  #background: Promise<void> | undefined;
  /** Throttles the background work. */
  #pause: ((bytes: number) => Promise<void>) | undefined;
  #cleanup = Promise.resolve();
  #closing: Promise<void> | undefined;
  #isClosed = false;

  constructor(options: UnverifiedOptions) {
    this.#options = options;
    this.#pending = new Set(options.tables);
    this.#levels = inLevels(options.tables);
    this.#outcome.promise.catch(() => undefined);
    if (options.damage !== undefined) this.#noteDamage(options.damage);
  }

  /** The first damage that was found. */
  get damage(): StoreError | undefined {
    return this.#firstDamage;
  }

  get isPending(): boolean {
    return this.#pending.size > 0;
  }

  /** Resolves when all have passed. Rejects at the first damage, and at a close. */
  verified(pause?: (bytes: number) => Promise<void>): Promise<void> {
    this.#pause = pause ?? this.#pause;
    return this.#outcome.promise;
  }

  /** Starts the background work. LevelDB must be open. */
  async start(): Promise<void> {
    await this.#options.links.followManifest();
    mark('start before verification');
    this.#background = this.#checkAll();
  }

  /** Resolves when a read of the spans that has ended may be trusted. Throws `STORE_CORRUPT`. */
  async admit(spans: readonly ReadSpan[]): Promise<void> {
    for (const table of this.#neededBy(spans)) await this.#check(table);
  }

  /** Like {@link admit}, on this thread. */
  admitSync(spans: readonly ReadSpan[]): void {
    for (const table of this.#neededBy(spans)) {
      const damage = this.#damaged.get(table);
      if (damage !== undefined) throw damage;
      try {
        this.#options.links.checkSync(table);
      } catch (error) {
        this.#fail(table, error);
      }
      this.#pass(table);
    }
  }

  throwIfDamaged(): void {
    if (this.#firstDamage !== undefined) throw this.#firstDamage;
  }

  /** LevelDB must be closed. Never rejects: the next start examines the links that remain. */
  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    const { links } = this.#options;
    this.#stop.abort();
    this.#outcome.reject(stopped());
    await this.#background;
    const [merged] = await Promise.allSettled([this.admit([]), ...this.#running.values()]);
    this.#isClosed = true;
    const isSound = merged.status === 'fulfilled' && this.#firstDamage === undefined;
    if (isSound && this.#background !== undefined) this.#cleanUp(() => links.remove());
    links.close();
    await this.#cleanup;
  }

  async #checkAll(): Promise<void> {
    const { tables, links, clock, logger } = this.#options;
    const { signal } = this.#stop;
    const onChecked = logVerification(tables, { clock, logger });
    for (const table of tables) {
      while (this.#pending.has(table)) {
        if (signal.aborted || this.#firstDamage !== undefined) return;
        try {
          // Displaced tables come first, since their links keep their space in use.
          await this.admit([]);
          await this.#check(table);
          // The pause fails when its owner stops.
          await this.#pause?.(table.size).catch(() => undefined);
        } catch (error) {
          if (isCorruption(error)) this.#noteDamage(error);
          if (isAborted(signal) || isCorruption(error)) return;
          logger.warn('cannot verify table files', { cause: describeWithCauses(error) });
          await delay(clock, RETRY_MS, signal);
        }
      }
      onChecked(table);
    }
    links.close();
    this.#cleanUp(() => links.remove());
    await this.#cleanup;
    this.#outcome.resolve();
  }

  #neededBy(spans: readonly ReadSpan[]): ReadonlySet<LevelTable> {
    if (this.#isClosed) throw stopped();
    this.#followMerges();
    const needed = new Set(this.#displaced);
    for (const level of this.#levels) {
      for (const table of spans.flatMap((span) => tablesRead(level, span))) {
        if (this.#pending.has(table)) needed.add(table);
      }
    }
    return needed;
  }

  #followMerges(): void {
    const live = this.#options.links.changedTables();
    if (live === undefined) return;
    const isInPlace = ({ number, level }: LevelTable): boolean => live.get(number)?.level === level;
    for (const table of this.#pending) {
      if (isInPlace(table)) continue;
      mark('unverified table merged');
      this.#displaced.add(table);
    }
    this.#levels = this.#levels.map((level) => level.filter(isInPlace));
  }

  #check(table: LevelTable): Promise<void> {
    if (!this.#pending.has(table)) return Promise.resolve();
    const check = this.#running.getOrInsertComputed(table, () => this.#read(table));
    return check.finally(() => this.#running.delete(table));
  }

  async #read(table: LevelTable): Promise<void> {
    const damage = this.#damaged.get(table);
    if (damage !== undefined) throw damage;
    if (this.#isClosed) throw stopped();
    try {
      await this.#options.links.check(table);
    } catch (error) {
      // A close or a synchronous check may have removed the link meanwhile.
      if (this.#stop.signal.aborted && !this.#displaced.has(table)) throw stopped();
      if (this.#pending.has(table)) this.#fail(table, error);
    }
    this.#pass(table);
  }

  #pass(table: LevelTable): void {
    this.#displaced.delete(table);
    if (this.#pending.delete(table)) this.#cleanUp(() => this.#options.links.release(table));
  }

  #fail(table: LevelTable, error: unknown): never {
    if (!isCorruption(error)) throw error;
    this.#damaged.set(table, error);
    this.#noteDamage(error);
    throw error;
  }

  #noteDamage(error: StoreError): void {
    if (this.#firstDamage !== undefined) return;
    mark('damage found after the start');
    this.#firstDamage = error;
    this.#options.links.markDamaged();
    this.#outcome.reject(error);
  }

  /** A step that fails only leaves more for the next start to verify. */
  #cleanUp(step: () => Promise<void>): void {
    this.#cleanup = this.#cleanup.then(step).catch(() => undefined);
  }
}

function stopped(): Error {
  return storeError('STORE_STOPPED', 'Read failed: the store is closed');
}
