/** The faults that the demo's keys inject into members. */
import { bothWays } from '../../../testing/faults/cuts';
import type { TestCluster } from '../harness/test-cluster';

/** The active fault of a member. */
export type Plight = 'killed' | 'paused' | 'isolated';

/** Injects and heals faults, at most one per member at a time. */
export class MemberControls {
  readonly #cluster: TestCluster;
  readonly #undo = new Map<string, { readonly plight: Plight; readonly heal: () => void }>();

  constructor(cluster: TestCluster) {
    this.#cluster = cluster;
  }

  plightOf(name: string): Plight | undefined {
    return this.#undo.get(name)?.plight;
  }

  kill(name: string): void {
    const process = this.#cluster.process(name);
    this.#hurt(name, 'killed', () => process.start());
    void process.kill();
  }

  pause(name: string): void {
    const process = this.#cluster.process(name);
    this.#hurt(name, 'paused', () => process.resume());
    process.pause();
  }

  cut(name: string): void {
    const { cuts, replicas } = this.#cluster;
    this.#hurt(name, 'isolated', cuts.add(bothWays([name], replicas)));
  }

  heal(name: string): void {
    this.#undo.get(name)?.heal();
    this.#undo.delete(name);
  }

  #hurt(name: string, plight: Plight, heal: () => void): void {
    this.heal(name);
    this.#undo.set(name, { plight, heal });
  }
}
