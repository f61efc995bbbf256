/** The settings of a process that runs a replica, however it was started. */
import { limitHeapGrowth } from '../runtime/process-tuning';

/** Call it before the first asynchronous file operation, which starts libuv's thread pool. */
export function tuneReplicaProcess(): void {
  // LevelDB's reads share the pool with everything else that is asynchronous (R91).
  process.env['UV_THREADPOOL_SIZE'] ??= '16';
  limitHeapGrowth();
}
