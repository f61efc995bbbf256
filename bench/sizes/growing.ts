/** A cluster that begins as one member on a directory, which may be from an earlier run. */
import { waitFor } from '../../cluster-test/fault-injection/harness/processes';
import { Cluster } from '../../store/etcd/proto';
import { planMembers, type Member, type Subject } from '../catch-up/member';

/** No step may take longer. */
export const STEP_MS_MAX = 1_800_000;

const FLAGS = [`--quota-backend-bytes=${40 * 2 ** 30}`];
/** By default, etcd would keep all these large entries in memory, and replay them at a start. */
const ETCD_FLAGS = [...FLAGS, '--snapshot-count=500'];
/** By default, keelson would remove compacted history only after an hour, and so unmeasured. */
const KEELSON_FLAGS = [...FLAGS, '--undelete-retention=0'];

/** The members of one side. */
export class GrowingCluster {
  /** The first is the founder, until it is removed. */
  members: readonly Member[];
  readonly all: readonly Member[];
  readonly #flags: readonly string[];
  #started = 1;

  private constructor(subject: Subject, all: readonly Member[]) {
    this.all = all;
    this.members = all.slice(0, 1);
    this.#flags = subject.server[0] === 'etcd' ? ETCD_FLAGS : KEELSON_FLAGS;
  }

  /** Resolves when the founder serves. */
  static async found(subject: Subject, dataDir: string): Promise<GrowingCluster> {
    const cluster = new GrowingCluster(subject, await planMembers(subject, 'default'));
    const { first } = cluster;
    first.launch(cluster.members, [...cluster.#flags, `--data-dir=${dataDir}`]);
    await first.ready(STEP_MS_MAX);
    // An earlier run had other ports.
    const memberId = await first.client.memberId();
    await first.client.ask(Cluster.memberUpdate, { memberId, peerUrls: [first.plan.peerUrl] });
    return cluster;
  }

  get first(): Member {
    return this.members[0] as Member;
  }

  /** Adds a learner and promotes it. Resolves with the milliseconds until it serves. */
  async add(): Promise<number> {
    const { client } = this.first;
    const member = this.all[this.#started++] as Member;
    let memberId = '';
    // etcd rejects changes until its members have been connected for five seconds.
    await waitFor('a learner is added', async () => {
      const learner = { peerUrls: [member.plan.peerUrl], isLearner: true };
      memberId = (await client.ask(Cluster.memberAdd, learner)).member?.memberId ?? '';
    });
    this.members = [...this.members, member];
    const startMs = performance.now();
    member.launch(this.members, [...this.#flags, '--initial-cluster-state=existing']);
    // etcd promotes a learner that has received its snapshot, but not applied it yet.
    await waitFor(
      'it is promoted',
      () => client.ask(Cluster.memberPromote, { memberId }),
      STEP_MS_MAX,
    );
    await member.ready(STEP_MS_MAX);
    return performance.now() - startMs;
  }

  /** Removes a member that is not the first, and deletes its data. */
  async remove(member: Member, memberId: string): Promise<void> {
    member.expectExit();
    await waitFor('the member is removed', () => this.first.client.removeMember(memberId));
    this.members = this.members.filter((each) => each !== member);
    await member.close();
  }

  async close(): Promise<void> {
    await this.first.stop('SIGTERM');
    await Promise.all(this.all.map((member) => member.close()));
  }
}
