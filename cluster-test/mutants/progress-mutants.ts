/** Bugs that make the progress of a watch on etcd's API false. */
import { cluster, test, type Mutant } from './mutant';

const KILLERS = [test('store/etcd/watch-progress'), cluster('kill-follower')];

/** Progress that a client must not resume after. */
export const PROGRESS_MUTANTS: readonly Mutant[] = [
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
    killers: KILLERS,
  },
  {
    name: 'false progress reaches a watch from a future revision',
    rule: 'S36',
    patches: [
      {
        file: 'store/etcd/services/stream-watch.ts',
        old: `    this.#handle?.progressAt(revision);`,
        new:
          `    if (this.#options.startRevision > revision + 1) this.#options.onProgress(this, revision);\n` +
          `    else this.#handle?.progressAt(revision);`,
      },
    ],
    killers: KILLERS,
  },
];
