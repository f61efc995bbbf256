/** The watch cache: an in-memory `Storage` in front of the store. */
export { Cacher } from './cacher';
export { DEFAULT_CACHER_LIMITS, type CacherLimits } from './limits';
export type { DecodeFailure } from './watch-cache';
export { CACHE_LEVEL } from './reflector';
