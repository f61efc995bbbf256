/** Checks a replica's WAL after each of its clean stops, and all WALs when all are stopped. */
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { checkMemberWal, checkQuorumWals } from '../check/wal-check';
import type { Acknowledged, Evidence, WalContent, WalVerdict } from '../check/wal-check';
import type { Breach } from '../check/verdict';
import type { Observer } from '../harness/observer';
import type { TestCluster } from '../harness/test-cluster';
import { readWalContent } from './wal-content';

/** The cluster to audit, and the sources of the evidence. */
export interface WalAuditOptions {
  readonly cluster: TestCluster;
  readonly observer: Observer;
  readonly acknowledged: () => readonly Acknowledged[];
  /** A quorum is not checked during a membership change, when it is not known. */
  readonly isMembershipChanging: () => boolean;
  /** Called at each breach. */
  readonly onBreach: (breach: Breach) => void;
}

/** Audits from its construction on. */
export class WalAudit {
  readonly breaches: Breach[] = [];
  readonly counts = { 'WALs after clean stops': 0, 'changes in them': 0 };
  readonly #options: WalAuditOptions;
  /** What each replica's WAL held at its last clean stop; unset if it could not be read. */
  readonly #contents = new Map<string, WalContent>();
  #stops = 0;
  #queue: Promise<void> = Promise.resolve();

  constructor(options: WalAuditOptions) {
    this.#options = options;
    options.cluster.onCleanStop = (replica) => this.#stopped(replica);
  }

  /** Resolves when all stops so far are checked. */
  idle(): Promise<void> {
    return this.#queue;
  }

  /** Copies the WAL at once, because the replica may start again as soon as this returns. */
  #stopped(replica: string): void {
    const { cluster, isMembershipChanging } = this.#options;
    // Damage that a fault has caused may stay in a segment that the replica no longer needs.
    if (cluster.damagedLogs.has(replica)) return;
    const copy = join(cluster.dataDir, 'stops', `${++this.#stops}-${replica}`);
    cpSync(join(cluster.directoryOf(replica), 'wal'), join(copy, 'wal'), {
      recursive: true,
      filter: (path) => path.endsWith('wal'),
    });
    const { replicas } = cluster;
    const isLast = replicas.every((name) => cluster.stoppedCleanly.has(name));
    const voters = isLast && !isMembershipChanging() ? replicas : [];
    const evidence = this.#evidence();
    this.#queue = this.#queue.then(async () => {
      const known = this.breaches.length;
      await this.#checkMember(replica, copy, evidence);
      this.#checkQuorum(voters, evidence);
      if (this.breaches.length === known) rmSync(copy, { recursive: true });
    });
  }

  #evidence(): Evidence {
    const { observer, acknowledged } = this.#options;
    const positions = observer.sightings.flatMap(({ members }) =>
      members.filter(({ role }) => role !== 'rebuilding' && role !== 'unreachable'),
    );
    return { acknowledged: [...acknowledged()], positions };
  }

  async #checkMember(replica: string, copy: string, evidence: Evidence): Promise<void> {
    this.#contents.delete(replica);
    this.counts['WALs after clean stops'] += 1;
    try {
      const content = await readWalContent(replica, copy);
      this.#contents.set(replica, content);
      this.#note(checkMemberWal(content, evidence));
    } catch (error) {
      const what = `After a clean stop of ${replica}: ${(error as Error).message}. See ${copy}`;
      this.#note({ required: 0, breaches: [{ rule: 'the WAL is intact', what, records: [] }] });
    }
  }

  #checkQuorum(voters: readonly string[], evidence: Evidence): void {
    const { damagedLogs } = this.#options.cluster;
    const sound = voters.filter((name) => !damagedLogs.has(name));
    const wals = sound.flatMap((name) => this.#contents.get(name) ?? []);
    // A WAL that was not read may hold anything.
    const quorum = Math.floor(voters.length / 2) + 1 - (voters.length - wals.length);
    if (wals.length > 0) this.#note(checkQuorumWals(wals, quorum, evidence));
  }

  #note({ required, breaches }: WalVerdict): void {
    this.counts['changes in them'] += required;
    this.breaches.push(...breaches);
    for (const breach of breaches) this.#options.onBreach(breach);
  }
}
