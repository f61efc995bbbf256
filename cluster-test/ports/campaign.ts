/** Plays seeds against the servers, several at a time, and checks the servers between rounds. */
import { inParallel } from '../../base/async/in-parallel';
import { SeededRandom } from '../../base/ports/random';
import { play } from './play';
import { BRANCHES, branchesIn, type Branch } from './reached';
import { drawSequence, type Sequence } from './sequence';
import type { Port } from './servers/port';
import type { Servers } from './servers/servers';

/** Most of a sequence's time is spent waiting. */
const CONNECTIONS_MAX = 80;

/** The port that a seed goes to, and what it sends there. */
export function drawCase(seed: number, ports: readonly Port[]): [Port, Sequence] {
  const random = new SeededRandom(`ports-${seed}`);
  const port = random.pick(ports.flatMap((each) => Array<Port>(each.weight ?? 1).fill(each)));
  return [port, drawSequence(random, port)];
}

export class Campaign {
  /** How many sequences have reached each branch. */
  readonly reached = new Map<Branch, number>(BRANCHES.map((branch) => [branch, 0]));
  /** How many sequences each port has responded to. */
  readonly responses: Map<string, number>;
  readonly #servers: Servers;

  constructor(servers: Servers) {
    this.#servers = servers;
    this.responses = new Map(servers.ports.map(({ name }) => [name, 0]));
  }

  /** The ports that have never responded, and the branches that no sequence has reached. */
  get missed(): readonly string[] {
    return [...this.responses, ...this.reached].flatMap(([what, count]) => (count > 0 ? [] : what));
  }

  /** Plays the seeds from `first` to before `end`. Rejects with the command that repeats them. */
  async round(first: number, end: number): Promise<void> {
    const seeds = Array.from({ length: end - first }, (_, at) => first + at);
    await inParallel(seeds, CONNECTIONS_MAX, (seed) => this.#play(seed));
    await this.#servers.check().catch((cause: unknown) => {
      const replay = `npm run ports -- --seeds=${first}..${end}`;
      throw new Error(
        `After seeds ${first}..${end}, ${(cause as Error).message}\nReplay: ${replay}`,
      );
    });
  }

  async #play(seed: number): Promise<void> {
    const [port, sequence] = drawCase(seed, this.#servers.ports);
    const received = await play(port, sequence);
    if (received.length > 0) increment(this.responses, port.name);
    for (const branch of branchesIn(received)) increment(this.reached, branch);
  }
}

function increment<Key>(counts: Map<Key, number>, key: Key): void {
  counts.set(key, (counts.get(key) ?? 0) + 1);
}
