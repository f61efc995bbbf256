/**
 * Engines and engine sets without native code; `level-engine.ts` and `level-engine-set.ts` are
 * imported by `bin` and tests alone.
 */
export {
  chunksOf,
  readAll,
  recordsOf,
  writeAgain,
  type EngineBatch,
  type EngineEntry,
  type EngineWriteOptions,
  type EngineIterator,
  type EngineRange,
  type Flush,
  type KvEngine,
  type ReclaimOptions,
} from './engine';
export {
  FileStreamParser,
  FileStreamReader,
  type IncomingFiles,
  type OutgoingFiles,
} from './engine-files';
export type { EngineSet, OtherFiles } from './engine-set';
export { MemoryEngine, type EngineGate, type MemoryEngineOptions } from './memory-engine';
export { MemoryEngineSet } from './memory-engine-set';
export { OverlayEngine } from './overlay/overlay-engine';
export { OverlayEngineSet } from './overlay/overlay-engine-set';
export { iterateWith } from './overlay/merged-iterator';
export type { Change } from './change-batch';
