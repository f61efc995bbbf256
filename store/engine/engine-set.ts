/**
 * Holds a replica's engines (R43, R46): the active one, named by a durable pointer, and any that
 * are receiving a snapshot, which a restart ignores. Production uses directories
 * (`level-engine-set.ts`), and the simulator a model of them (`memory-engine-set.ts`). Both must
 * pass `engine-set-conformance.ts`.
 *
 *   open() ── in use ──(create, write, flush)── beside it ──switchTo── in use ──dropOthers── alone
 */
import type { Cancel, Clock } from '../../base/ports/clock';
import type { KvEngine } from './engine';
import type { IncomingFiles, OutgoingFiles } from './engine-files';

/** Runs `capture` once, while the owner of an engine applies nothing. */
export type BetweenApplies = (capture: () => Promise<void>) => Promise<void>;

/** How far the active engine is trusted. */
export interface OpenOptions {
  /** First find out whether reading it crashes a process. If so, fail with `STORE_CORRUPT`. */
  readonly isSuspect?: boolean;
  /** No peer has a copy, so open it despite a damaged table if possible. See `KvEngine.damage`. */
  readonly isOnlyCopy?: boolean;
}

/** The owner of an engine that lacks disk space or descriptors (S66). */
export interface ShortageHandler {
  readonly clock: Clock;
  /** Makes writes that wait, and later ones that would, fail. */
  readonly signal: AbortSignal;
  /** The owner takes no new writes until the returned function is called. Calls may overlap. */
  begin(cause: string): Cancel;
}

/** The paths of data that is no part of one engine's tables. */
export interface OtherFiles {
  /** What goes by itself, such as the files of a transfer. */
  readonly temporary: readonly string[];
  /** What was put aside. It may be the only copy of something, so only an operator deletes it. */
  readonly kept: readonly string[];
}

/** The storage of a replica's state. It closes every engine that it has opened. */
export interface EngineSet {
  /** For messages: the directory, or a name. */
  readonly location: string;
  /**
   * Opens the engine that the pointer names, or an empty one at the first start. Removes partly
   * received snapshots (R46). Call it once per process.
   */
  open(options?: OpenOptions): Promise<KvEngine>;
  /**
   * Closes the corrupt active engine and returns an empty one beside it (S7). Call it instead of or
   * after {@link open}. Until {@link switchTo}, a restart still finds the corrupt engine.
   */
  replaceDamaged(): Promise<KvEngine>;
  /** Creates an empty engine beside the active one. A restart discards it. */
  create(): Promise<KvEngine>;
  /**
   * Links the files that hold an engine's writes up to the capture. A restart removes the links. It
   * first waits for the checks that a start has left, unless `signal` aborts.
   */
  linkFiles(
    engine: KvEngine,
    betweenApplies: BetweenApplies,
    signal?: AbortSignal,
  ): Promise<OutgoingFiles>;
  /** Like {@link create}, for another engine's files. Fails if `bytes` of them would not fit. */
  receiveFiles(bytes: number): Promise<IncomingFiles>;
  /** Closes and removes an engine that was created and is not in use. */
  discard(engine: KvEngine): Promise<void>;
  /**
   * Activates a created engine, durably and atomically: a restart finds either the old one or this
   * one, complete. The engine must have been flushed. The old one stays open.
   */
  switchTo(engine: KvEngine): Promise<void>;
  /** Closes and removes previously active engines. Those created since the switch stay. */
  dropOthers(): Promise<void>;
  /**
   * Like {@link dropOthers}, after switching away from a corrupt engine, but keeps that engine's
   * files for inspection. Only the most recent corrupt engine is kept.
   */
  putAside(): Promise<void>;
  /** The free space of its disk that nothing counts on (S78). */
  spareBytes?(): Promise<number>;
  /** What the set has on disk beside the engine at `location`. */
  otherFiles?(location: string): Promise<OtherFiles>;
  /** From now on, the active engine's writes wait while they lack space or descriptors. */
  waitOnShortage?(handler: ShortageHandler): void;
  /** Closes every engine. May be called twice. */
  close(): Promise<void>;
}
