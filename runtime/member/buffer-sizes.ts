/** The settings of a replica that follow the memory limit of its process. */
import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import { memoryLimitBytes } from '../../base/node/process/memory-limit';
import { DEFAULT_LOG_RETENTION, type LogRetention } from '../../raft';
import { memoryBudget, type MemoryBudget } from '../../store/memory-budget';

/** `retainedBytes` is the log that stays on disk. */
export function bufferSizes(retainedBytes: number | 'auto' = 'auto'): {
  readonly memory: MemoryBudget;
  readonly retention: LogRetention;
} {
  const memory = memoryBudget(memoryLimitBytes(), totalmem(), getHeapStatistics().heap_size_limit);
  const releaseEveryBytes = 1.5 * memory.flushBytes;
  return { memory, retention: { ...DEFAULT_LOG_RETENTION, releaseEveryBytes, retainedBytes } };
}
