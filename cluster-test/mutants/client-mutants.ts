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
    name: 'only a timer tells a holder that its lock is lost',
    rule: 'S47',
    patches: [
      {
        file: 'store/client/lease.ts',
        old: `checkBeforeReads(this.signal, () => this.#checkDeadline());`,
        new: `checkBeforeReads(this.signal, () => undefined);`,
      },
    ],
    killers: [test('store/client/lock')],
  },
  {
    name: 'a callback that has lost its lock succeeds',
    rule: 'S47',
    patches: [
      {
        file: 'store/client/lease.ts',
        old: `if (!this.#isOwnAct(section)) lease.throwIfLost();`,
        new: ``,
      },
    ],
    killers: [test('store/client/lock')],
  },
  {
    name: 'a callback whose lock was just deleted succeeds',
    rule: 'S47',
    patches: [{ file: 'store/client/lease.ts', old: `await section.throwIfDeleted();`, new: `` }],
    killers: [test('store/client/section')],
  },
  {
    name: 'a renewal counts from when its response is read',
    rule: 'S47',
    patches: [
      {
        file: 'store/client/lease.ts',
        old: `this.#lostAtMs = sentMs + ttlMs`,
        new: `this.#lostAtMs = clock.monotonicMs() + ttlMs`,
      },
    ],
    killers: [test('store/client/lock')],
  },
  {
    name: 'closing hands on a lock whose callback runs',
    rule: 'S47',
    patches: [
      {
        file: 'store/client/lease.ts',
        old: `this.#running.size > 0`,
        new: `this.#running.size < 0`,
      },
    ],
    killers: [test('store/client/lock')],
  },
  {
    name: 'closing stops the renewals of a lock whose callback runs',
    rule: 'S47',
    patches: [
      { file: 'store/client/lease.ts', old: `lease.notify(reason);`, new: `lease.abort(reason);` },
    ],
    killers: [test('store/client/lock')],
  },
  {
    name: 'a renewal is never synced to the file of deadlines',
    rule: 'S41',
    patches: [
      {
        file: 'runtime/library/store/shared/deadline-file.ts',
        old: `deadline.wallMs > leastMs + UNSYNCED_MS`,
        new: `deadline.wallMs < leastMs`,
      },
    ],
    killers: [test('runtime/library/store/shared/deadline-file')],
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
    name: 'a watch responds before it has its position',
    rule: 'K6',
    patches: [
      {
        file: 'apiserver/cacher/cacher.ts',
        old: `    return this.#streams.open(request);`,
        new:
          `    const streams = this.#streams;\n` +
          `    return (async function* () { yield* await streams.open(request); })();`,
      },
    ],
    killers: [test('apiserver/cacher/cacher'), cluster('pause-follower')],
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
