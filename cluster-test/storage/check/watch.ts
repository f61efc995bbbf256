/** Follows one watch: it must get the model's events in order, with none missing or added. */
import { hasCode } from '../../../base/error';
import type { KeyRange, KvWatch, Revision } from '../../../store/kv';
import { contains } from '../model/pairs';
import { toBytes, type Event } from '../model/plain';
import { resolve, type Watch } from '../plan/plan';
import type { Member } from '../subject/member';
import { expect, expectSame, show } from './violation';

export class WatchCheck {
  readonly #member: Member;
  readonly #watch: Watch;
  readonly #stream: KvWatch;
  readonly #isCompactedAtStart: boolean;
  /** The events that it is owed, as far as the revisions below `#nextRevision` have them. */
  readonly #owed: Event[] = [];
  #nextRevision: number;
  /** The watcher has all events below this revision. */
  #cursor: number;
  #hasEnded = false;

  constructor(member: Member, planned: Watch) {
    const { revision, compactRevision } = member.position;
    const watch = resolve(planned, member.position);
    const startRevision = watch.revision as Revision;
    this.#member = member;
    this.#watch = watch;
    this.#cursor = this.#nextRevision = startRevision || revision + 1;
    this.#isCompactedAtStart = this.#cursor < compactRevision;
    this.#stream = member.store.watch(toBytes<KeyRange>(watch.range), { ...watch, startRevision });
  }

  /** Whether it has received all that the member has applied. */
  get isCaughtUp(): boolean {
    this.#follow();
    return this.#hasEnded || this.#owed.length === 0;
  }

  close(): void {
    this.#stream.close();
  }

  /** Resolves when the watch ends as the model allows. */
  async run(): Promise<void> {
    const what = `The watch ${show(this.#watch)}`;
    try {
      for await (const batch of this.#stream) {
        expect(!this.#isCompactedAtStart, `${what} has started below the compact revision`);
        this.#follow();
        const events = batch.kind === 'events' ? batch.events : [];
        expectSame(what, events, this.#owed.splice(0, events.length));
        if (batch.kind === 'events' && batch.more === true) continue;
        const missing = this.#owed[0]?.keyValue.modRevision ?? Infinity;
        expect(missing > batch.revision, `${what} has passed an event of revision ${missing}`);
        this.#cursor = Math.max(this.#cursor, batch.revision + 1);
      }
    } catch (error) {
      const isOvertaken = this.#cursor < this.#member.position.compactRevision;
      if (!isOvertaken || !hasCode(error, 'STORE_COMPACTED')) throw error;
    } finally {
      this.#hasEnded = true;
    }
  }

  #follow(): void {
    const { range, noPuts, noDeletes } = this.#watch;
    const { revision } = this.#member.position;
    for (const event of this.#member.log.model.events(this.#nextRevision, revision)) {
      const isLeftOut = event.kind === 'put' ? noPuts : noDeletes;
      if (!isLeftOut && contains(range, event.keyValue.key)) this.#owed.push(event);
    }
    this.#nextRevision = Math.max(this.#nextRevision, revision + 1);
  }
}
