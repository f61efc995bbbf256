/**
 * Engines and their homes without native code; `level-engine.ts` and `level-home.ts` are imported
 * by `bin` and tests alone.
 */
export {
  chunksOf,
  readAll,
  readValue,
  writeAgain,
  type EngineBatch,
  type EngineEntry,
  type EngineIterateOptions,
  type EngineIterator,
  type EngineRange,
  type EngineSnapshot,
  type Flush,
  type KvEngine,
} from './engine';
export type { EngineHome } from './engine-home';
export { MemoryEngine, type EngineGate, type MemoryEngineOptions } from './memory-engine';
export { MemoryHome } from './memory-home';
export { OverlayEngine } from './overlay/overlay-engine';
export { OverlayHome } from './overlay/overlay-home';
export { mergeChunks, type Chunks } from './merge-chunks';
