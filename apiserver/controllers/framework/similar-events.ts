/** Decides when Events that differ only in their message are combined (k8s: EventAggregator). */
import { LRUCache } from '../../../base/bundled/lru-cache';

const GROUPS_MAX = 4096;
const DISTINCT_MESSAGES_MAX = 9;
const FORGET_AFTER_MS = 10 * 60_000;

interface Group {
  /** Oldest first. */
  readonly messages: readonly string[];
  readonly lastMs: number;
}

/** The recent messages of each group of similar Events. */
export class SimilarEvents {
  readonly #groups = new LRUCache<string, Group>({ maxSize: GROUPS_MAX, sizeCalculation: () => 1 });

  /** Notes a message. Returns true if the group has too many for it to get its own Event. */
  add(key: string, message: string, nowMs: number): boolean {
    const group = this.#groups.get(key);
    const isRecent = group !== undefined && nowMs - group.lastMs <= FORGET_AFTER_MS;
    const messages = [...new Set(isRecent ? group.messages : []).add(message)];
    this.#groups.set(key, { messages: messages.slice(-DISTINCT_MESSAGES_MAX), lastMs: nowMs });
    return messages.length > DISTINCT_MESSAGES_MAX;
  }
}
