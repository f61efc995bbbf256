/** Bugs that clients of real processes see, and the faults that expose them. */
import { cluster, test, type Mutant } from './mutant';

/** Bugs between the store and its clients. */
export const CLIENT_MUTANTS: readonly Mutant[] = [
  {
    name: 'a write without an id is sent again after it may have happened',
    rule: 'S26',
    patches: [
      {
        file: 'store/wire/client/client-requests.ts',
        old: `      if (pending.isSent && !pending.isRepeatable) {`,
        new: `      if (pending.isSent && !pending.isRepeatable && reason === '') {`,
      },
    ],
    killers: [test('store/wire/wire')],
  },
  {
    name: 'a watch goes on one revision too late on the next replica',
    rule: 'S32',
    patches: [
      {
        file: 'store/wire/client/client-watch-table.ts',
        old: `      startRevision: watch.nextRevision,`,
        new: `      startRevision: (watch.nextRevision + 1) as typeof watch.nextRevision,`,
      },
    ],
    killers: [test('store/wire/wire'), cluster('kill-leader,kill-follower')],
  },
  {
    name: 'a cache that may be old serves consistent reads',
    rule: 'K7',
    patches: [
      {
        file: 'apiserver/cacher/freshness.ts',
        old: `    const revision = await this.#withDeadline(request, waitMs);`,
        new:
          `    if (this.#cache.revision > 0) return true;\n` +
          `    const revision = await this.#withDeadline(request, waitMs);`,
      },
    ],
    killers: [test('apiserver/cacher/freshness'), cluster('isolate-apiserver,pause-follower')],
  },
  {
    name: 'a deletion has the revision of the object that is gone',
    rule: 'K17',
    patches: [
      {
        file: 'apiserver/cacher/change-event.ts',
        old: `          object: this.#object(this.previous).withRevision(this.revision),`,
        new: `          object: this.#object(this.previous),`,
      },
    ],
    killers: [test('apiserver/cacher/cacher'), cluster('kill-apiserver')],
  },
];
