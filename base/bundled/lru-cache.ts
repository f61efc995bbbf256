/** A bounded cache. The build replaces this file with a bundle. */
export { LRUCache } from 'lru-cache';
