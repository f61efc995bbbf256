/**
 * Remembers the owners that were deleted with the Orphan policy. Each resource has its own watch,
 * so the collector may first see a dependent when its owner has gone, and must not delete it then.
 */
import type { GraphNode } from './owner-graph';

/** A watch would have to lag behind this many such deletions. */
const OWNERS_MAX = 10_000;

/** The latest orphaning deletions of one leadership term. */
export class Orphanings {
  /** By the owner's uid: its revision once it was marked, and the uids of late dependents. */
  readonly #owners = new Map<string, { readonly revision: number; readonly late: Set<string> }>();

  /** To be called before the known dependents are read. */
  begin({ uid, metadata }: GraphNode): void {
    if (this.#owners.has(uid)) return;
    this.#owners.set(uid, { revision: Number(metadata.resourceVersion), late: new Set() });
    if (this.#owners.size > OWNERS_MAX) this.#owners.delete(this.#owners.keys().next().value ?? '');
  }

  /** Notes a state of a dependent. True if it is from before an owner's orphaning deletion. */
  observe({ uid, metadata, owners }: GraphNode): boolean {
    let isLate = false;
    for (const owner of owners) {
      const orphaning = this.#owners.get(owner.uid);
      if (orphaning === undefined || Number(metadata.resourceVersion) > orphaning.revision)
        continue;
      orphaning.late.add(uid);
      isLate = true;
    }
    return isLate;
  }

  /** Whether this dependent is to lose its reference to the owner, and stay. */
  includes(ownerUid: string, dependentUid: string): boolean {
    return this.#owners.get(ownerUid)?.late.has(dependentUid) === true;
  }
}
