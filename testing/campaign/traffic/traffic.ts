/** The requests of the copies to the store or to the API, in the terms that aimed faults share. */
import type { FaultSchedule } from '../../../base/faults/schedule';

/** Matches the names of all copies. */
export const ALL_COPIES = 'copy-*';

/** A request that has ended. */
export interface SeenRequest {
  readonly id: number;
  readonly timeMs: number;
  readonly client: string;
  /** The key, or the resource and name of the object. */
  readonly key: string;
  readonly operation: string;
  /** Whether it changed something. */
  readonly hasWritten: boolean;
  /** Whether it may overwrite or delete without a condition. */
  readonly isBlind: boolean;
}

/** Writes that look alike, and so probably come from one place in the program. */
export interface WriteKind {
  readonly operation: string;
  /** One key or object that is written often, or else a prefix of keys or a resource. */
  readonly family: string;
}

/** Which requests a trap is set for. */
export interface Selection extends FaultSchedule {
  readonly client: string;
  readonly requests?: 'write' | 'watch' | WriteKind;
}

export type TrapAction =
  | 'hold'
  | 'commit-then-hold'
  | 'commit-then-timeout'
  /** Fails with a known outcome. */
  | 'error'
  /** Fails with an unknown outcome, and has no effect. */
  | 'timeout'
  | 'watch-silence'
  | 'watch-close'
  | 'watch-expire';

/** A request that waits in a trap. */
export interface Caught extends Pick<SeenRequest, 'client' | 'key' | 'operation'> {
  release(): Promise<void>;
}

/** An installed fault. Disposing of it lets go of what it holds. */
export interface Trap extends AsyncDisposable {
  fired(): Promise<number>;
  /** The oldest request that it holds, if there is one by then. */
  caught(timeoutMs: number): Promise<Caught | undefined>;
}

/** A copy that holds a lock, a leadership or a Lease. */
export interface Holder {
  readonly client: string;
  readonly name: string;
  /** How long it may take until another can take over from a silent holder. */
  readonly ttlMs: number;
  /** Whether a key belongs to the lock itself. */
  isOwnKey(key: string): boolean;
  /** Ends its lease now. Absent where only time can. */
  readonly expire?: () => Promise<void>;
}

export interface Traffic {
  /** The log's entries after the one with this id, of all clients, oldest first. */
  requests(after: number): Promise<readonly SeenRequest[]>;
  /** The id of the log's newest entry. */
  position(): Promise<number>;
  /** Whether a copy has sent a request that is still in the log. */
  hasSeen(client: string): Promise<boolean>;
  /** The family of each of these writes. */
  familiesOf(writes: readonly SeenRequest[]): readonly string[];
  holders(): Promise<readonly Holder[]>;
  trap(action: TrapAction, selection: Selection): Promise<Trap>;
}

interface InstalledFault<Held> {
  fired(): Promise<number>;
  status(): Promise<{ readonly held: readonly unknown[] }>;
  held(options: { readonly timeoutMs: number }): Promise<Held>;
  remove(): Promise<void>;
}

/** A fault of either kind as a {@link Trap}. */
export function trapOf<Held>(fault: InstalledFault<Held>, convert: (held: Held) => Caught): Trap {
  return {
    fired: () => fault.fired(),
    // A wait that times out has no error code. Any other failure comes again with the status.
    caught: (timeoutMs) =>
      fault.held({ timeoutMs }).then(convert, () => fault.status().then(() => undefined)),
    [Symbol.asyncDispose]: () => fault.remove(),
  };
}
