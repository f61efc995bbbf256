/** What a test passes to `inject`, and what it gets back. */

/** A fault that `inject` knows. */
export type FaultName =
  | 'kill'
  | 'kill-leader'
  | 'kill-follower'
  | 'kill-majority'
  | 'kill-all'
  | 'kill-apiserver'
  | 'stop'
  | 'stop-leader'
  | 'stop-all'
  | 'pause'
  | 'pause-leader'
  | 'pause-follower'
  | 'restart-each'
  | 'lose-supervisor'
  | 'power-cut'
  | 'power-cut-one'
  | 'cut-at-election'
  | 'isolate'
  | 'isolate-leader'
  | 'isolate-apiserver'
  | 'deafen'
  | 'deafen-leader'
  | 'mute'
  | 'mute-leader'
  | 'split'
  | 'shatter'
  | 'wake-deposed'
  | 'bridge'
  | 'flap'
  | 'delay'
  | 'throttle'
  | 'reset'
  | 'half-open'
  | 'slow-disk'
  | 'broken-disk'
  | 'slow-state'
  | 'broken-state'
  | 'full-disk'
  | 'no-space'
  | 'move-clock'
  | 'move-clocks'
  | 'transfer'
  | 'add-member'
  | 'remove-member'
  | 'replace-member'
  | 'grow-and-shrink';

/** What a fault acts on. */
export type FaultGroup = 'processes' | 'links' | 'disks' | 'clocks' | 'members' | 'pressure';

/** Options of `inject`. Each fault takes only some, and draws from `seed` what is not given. */
export interface InjectOptions {
  /** The replica or API server to act on. */
  readonly member?: string | undefined;
  /** Fixes the choice of members and magnitudes, given the same leader. Random by default. */
  readonly seed?: string | number | undefined;
  /** The added latency of a link or a sync, or the time between two flaps or resets. */
  readonly ms?: number | undefined;
  /** The bandwidth that is left on each connection. */
  readonly bytesPerSecond?: number | undefined;
  /** How far the wall clock jumps. A negative number sets it back. */
  readonly offsetMs?: number | undefined;
  /** The space that is left on the disk. */
  readonly freeBytes?: number | undefined;
}

/** A fault that is in force until it is undone. */
export interface InjectedFault {
  readonly name: FaultName;
  /** What it did: `replica-2 (leader) killed`. */
  readonly what: string;
  /** The members that it acts on. */
  readonly members: readonly string[];
  /**
   * Ends this fault and no other. It starts the members that the fault took down, and waits until
   * they are ready, unless another fault is in their way. Idempotent.
   */
  undo(): Promise<void>;
}

/** A row of the table of faults. */
export interface InjectableFault {
  readonly name: FaultName;
  readonly group: FaultGroup;
  readonly summary: string;
  /** The range from which `keelson cluster-test` draws the time until it undoes the fault. */
  readonly lastsMs: readonly [least: number, most: number];
  /** Whether it needs a healthy cluster, so that no other fault should overlap it. */
  readonly isAlone: boolean;
  /** Why it cannot be injected into this cluster on this machine. Absent if it can. */
  readonly obstacle?: string;
}
