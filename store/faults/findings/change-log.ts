/** Which keys have changed lately, without their values. */
import { firstWhere } from '../../../base/collections/binary-search';
import type { Change, Commit, Detector } from './detector';
import { contains, keyId, type Span } from './keys';
import type { Moment } from './report';

const CHANGES_KEPT = 20_000;

/** The change of one key. */
export interface KeyChange extends Moment {
  readonly key: string;
  readonly kind: 'put' | 'delete';
  /** The writing client, if that is known. */
  author?: string;
}

/** A change that it has dropped can only hide a gap. */
export class ChangeLog implements Detector {
  readonly #changes: KeyChange[] = [];

  onChange({ revision, timeMs, events }: Change): void {
    for (const { kind, keyValue } of events.slice(0, CHANGES_KEPT)) {
      this.#changes.push({ revision, timeMs, kind, key: keyId(keyValue.key) });
    }
    if (this.#changes.length > 2 * CHANGES_KEPT) this.#changes.splice(0, CHANGES_KEPT);
  }

  onCommit({ revision, response }: Commit): void {
    for (const change of this.#between(revision - 1, revision)) {
      change.author = response.request.client;
    }
  }

  /** The changes in a span that follow `after`, up to `last`. */
  within(span: Span, after: number, last: number): KeyChange[] {
    return this.#between(after, last).filter(({ key }) => contains(span, key));
  }

  #between(after: number, last: number): KeyChange[] {
    const changes = this.#changes;
    const above = (revision: number): number =>
      firstWhere(0, changes.length, (i) => (changes[i] as KeyChange).revision > revision);
    return changes.slice(above(after), above(last));
  }
}
