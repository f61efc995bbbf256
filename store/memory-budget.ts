/** The sizes of a member's large buffers, for the memory that its process may use. */
import { STORE_LIMITS } from './limits';
import { DEFAULT_TUNING } from './tuning';

const MIB = 1024 * 1024;
/** A process that has nothing in these buffers needs about this much. */
const BASE_BYTES = 128 * MIB;

/** Each buffer but the index has its full size from a limit of about 2 GiB. */
export interface MemoryBudget {
  /** What is written between two flushes. LevelDB holds twice that, and the Raft log 1.5 times. */
  readonly flushBytes: number;
  /** The index of all keys, and the tables. A member that reaches this is full (S27). */
  readonly indexBytes: number;
  /** The part of those that may be on V8's heap, as the tables are. This makes it full too. */
  readonly heapBytes: number;
  /** Recent and hot records. */
  readonly cacheBytes: number;
  /** Writes that wait for admission. Each is held twice: as its request, and as its entry. */
  readonly queuedWriteBytes: number;
  /** Partial requests and unsent responses of all clients. */
  readonly clientBytes: number;
}

/**
 * The lower bounds leave room for the largest request. Only the index has no upper bound, so it
 * also follows the machine's memory, which the member shares with others.
 */
export function memoryBudget(
  limitBytes = Infinity,
  machineBytes = Infinity,
  heapLimitBytes = Infinity,
): MemoryBudget {
  const share = (divisor: number, min: number, max: number): number =>
    Math.min(max, Math.max(min, Math.floor((limitBytes - BASE_BYTES) / divisor)));
  return {
    flushBytes: share(32, 4 * MIB, 16 * MIB),
    indexBytes: share(2, 32 * MIB, Math.floor(machineBytes / 4)),
    heapBytes: Math.floor(heapLimitBytes / 2),
    cacheBytes: share(16, 4 * MIB, DEFAULT_TUNING.recordCache.bytes),
    queuedWriteBytes: share(7, 16 * MIB, STORE_LIMITS.queuedWriteBytesMax),
    clientBytes: share(1.5, 128 * MIB, 512 * MIB),
  };
}
