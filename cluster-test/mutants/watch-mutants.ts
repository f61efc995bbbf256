/** Bugs in the watches of the store and of the watch cache. */
import { cluster, sim, test, type Mutant } from './mutant';

/** Each skips an event, or misstates the position of a watch. */
export const WATCH_MUTANTS: readonly Mutant[] = [
  {
    name: 'a watcher moves on when its queue is full',
    rule: 'S33',
    patches: [
      {
        file: 'store/watch/watcher.ts',
        old:
          `    if (!this.sink.push(batch)) return false;\n` +
          `    this.#position = (batch.revision + 1) as Revision;`,
        new:
          `    const isTaken = this.sink.push(batch);\n` +
          `    this.#position = (batch.revision + 1) as Revision;\n` +
          `    if (!isTaken) return false;`,
      },
    ],
    killers: [
      test('store/watch/watch-hub'),
      test('store/replica/kv'),
      sim(),
      cluster('move-clock'),
    ],
  },
  {
    name: 'progress is told to a watcher that is behind',
    rule: 'S34',
    patches: [
      {
        file: 'store/watch/watcher.ts',
        old: `return this.state === 'synced' && this.#position <= revision + 1;`,
        new: `return this.#position <= revision + 1;`,
      },
    ],
    killers: [test('store/watch/watch-hub'), test('store/replica/kv'), sim()],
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
    name: 'false progress precedes the end of a compacted watch',
    rule: 'S34',
    patches: [
      {
        file: 'store/etcd/services/stream-watch.ts',
        old: `    call.send({ header: headerOf(member), watchId, canceled: true, ...why });`,
        new:
          `    onEnd(this);\n` +
          `    call.send({ header: headerOf(member), watchId, canceled: true, ...why });`,
      },
    ],
    killers: [test('store/etcd/watch-progress'), cluster('kill-follower')],
  },
  {
    name: 'false progress reaches a watch from a future revision',
    rule: 'S36',
    patches: [
      {
        file: 'store/etcd/services/stream-watch.ts',
        old: `    this.#handle?.progressAt(revision);`,
        new:
          `    if (this.#options.startRevision > revision + 1) ` +
          `this.#options.onProgress(this, revision);\n` +
          `    else this.#handle?.progressAt(revision);`,
      },
    ],
    killers: [test('store/etcd/watch-progress'), cluster('kill-follower')],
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
