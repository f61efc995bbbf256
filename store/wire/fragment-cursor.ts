/**
 * Tracks the position of a watch that receives large revisions in fragments (S32). After a failover
 * such a revision is sent again from its start, and the events already delivered are skipped. That
 * is safe because all replicas order a revision's events alike.
 */
import type { Revision, WatchEvent } from '../kv';

/** A revision, and how many of its events were delivered. */
export class FragmentCursor {
  #revision = 0 as Revision;
  #given = 0;
  /** The revision's events received on this connection. */
  #arrived = 0;

  /** The revision of the last event, which may be incomplete. */
  get revision(): Revision {
    return this.#revision;
  }

  /** Returns the events not delivered before, and counts them as delivered. */
  take(events: readonly WatchEvent[]): readonly WatchEvent[] {
    return events.filter(({ keyValue: { modRevision } }) => {
      if (modRevision > this.#revision) {
        this.#revision = modRevision;
        this.#given = 0;
        this.#arrived = 0;
      }
      this.#arrived += 1;
      if (this.#arrived <= this.#given) return false;
      this.#given = this.#arrived;
      return true;
    });
  }

  /**
   * Call on a new connection, which begins with the first event of {@link FragmentCursor.revision}.
   */
  restart(): void {
    this.#arrived = 0;
  }
}
