/** The log on disk. */
export { createLog } from './create';
export { LogErasure } from './erasure';
export { readLogExtent, type LogExtent } from './extent';
export { type Save } from './group-commit';
export { inspectLog, type LogDamage, type LogReport, type SegmentReport } from './inspect';
export { type WalIdentity } from './log-writer';
export { foreignRuns, repairLog, type RepairOptions, type RepairResult } from './repair';
export { type ReserveState } from './reserve';
export { openWal, Wal, type WalOptions } from './wal';
