/** Polls all replicas several times a second for their role, term and log position. */
import type { MemberStatus } from '../../../store';
import type { KvClient } from '../../../store/wire';
import type { TestCluster } from './test-cluster';
import type { MemberSighting, Sighting } from './time-line';

const LOOK_EVERY_MS = 250;
/** A replica that has not responded for this long is reported as unreachable. */
const SILENT_MS = 1_000;

interface Eye {
  readonly client: KvClient;
  status: MemberStatus | undefined;
  heardMs: number;
}

/** Polls a cluster until it is closed, and keeps every sample. */
export class Observer {
  readonly sightings: Sighting[] = [];
  readonly #cluster: TestCluster;
  readonly #eyes = new Map<string, Eye>();
  readonly #timer: NodeJS.Timeout;
  #isClosed = false;

  constructor(cluster: TestCluster) {
    this.#cluster = cluster;
    this.#timer = setInterval(() => this.#look(), LOOK_EVERY_MS);
    this.#look();
  }

  /** The latest sample. */
  get now(): Sighting {
    return this.sightings.at(-1) ?? { atMs: performance.now(), members: [] };
  }

  /** The leader; if two members claim to be, the one with the higher term. */
  get leader(): MemberSighting | undefined {
    return this.now.members
      .filter(({ role }) => role === 'leader')
      .reduce<MemberSighting | undefined>(
        (best, each) => (best === undefined || each.term > best.term ? each : best),
        undefined,
      );
  }

  /** Whether there is a leader, and all members respond and have caught up. */
  get isWhole(): boolean {
    const { members } = this.now;
    const least = Math.min(...members.map(({ appliedIndex }) => appliedIndex));
    return (
      this.leader !== undefined &&
      members.every(({ role }) => role === 'leader' || role === 'follower') &&
      // Under load some entries are always in flight.
      this.leader.commitIndex - least < 1_000
    );
  }

  close(): void {
    this.#isClosed = true;
    clearInterval(this.#timer);
    for (const { client } of this.#eyes.values()) client.close();
  }

  #look(): void {
    const names = this.#cluster.replicas;
    for (const name of names) if (!this.#eyes.has(name)) void this.#follow(name);
    const atMs = performance.now();
    const members = names.map((name) => sightingOf(name, this.#eyes.get(name), atMs));
    this.sightings.push({ atMs, members });
  }

  async #follow(name: string): Promise<void> {
    const client = this.#cluster.storeClient({ replica: name });
    const eye: Eye = { client, status: undefined, heardMs: 0 };
    this.#eyes.set(name, eye);
    while (!this.#isClosed && this.#cluster.replicas.includes(name)) {
      try {
        eye.status = await client.status();
        eye.heardMs = performance.now();
      } catch {
        // It is dead, paused or partitioned, and will be reported as unreachable.
      }
      await new Promise((resolve) => setTimeout(resolve, LOOK_EVERY_MS));
    }
    client.close();
    this.#eyes.delete(name);
  }
}

function sightingOf(name: string, eye: Eye | undefined, atMs: number): MemberSighting {
  const status = eye?.status;
  const isSilent = status === undefined || atMs - (eye?.heardMs ?? 0) > SILENT_MS;
  const { term = 0, commitIndex = 0, appliedIndex = 0, revision = 0 } = status ?? {};
  const role = isSilent ? 'unreachable' : status.role;
  return { name, role, term, commitIndex, appliedIndex, revision };
}
