/** The sizes of a member's large buffers, for the memory that its process may use. */
import { STORE_LIMITS } from './limits';

const MIB = 1024 * 1024;
/** A process that has nothing in these buffers needs about this much. */
const BASE_BYTES = 128 * MIB;

/** Each buffer has its full size from a limit of about 2 GiB. */
export interface MemoryBudget {
  /** What is written between two flushes. LevelDB holds twice that, and the Raft log 1.5 times. */
  readonly flushBytes: number;
  /** The index of recent changes, which speeds up reads at older revisions. */
  readonly changeIndexBytes: number;
  /** Writes that wait for admission. Each is held twice: as its request, and as its entry. */
  readonly queuedWriteBytes: number;
  /** Partial requests and unsent responses of the etcd API. */
  readonly etcdClientBytes: number;
}

/** The lower bounds leave room for the largest request and the largest response. */
export function memoryBudget(limitBytes = Infinity): MemoryBudget {
  const share = (divisor: number, min: number, max: number): number =>
    Math.min(max, Math.max(min, Math.floor((limitBytes - BASE_BYTES) / divisor)));
  return {
    flushBytes: share(32, 4 * MIB, 16 * MIB),
    changeIndexBytes: share(48, 2 * MIB, 32 * MIB),
    queuedWriteBytes: share(7, 16 * MIB, STORE_LIMITS.queuedWriteBytesMax),
    etcdClientBytes: share(1.5, 256 * MIB, 512 * MIB),
  };
}
