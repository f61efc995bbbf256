/** Runs the member in its worker thread, where the program's event loop cannot delay Raft. */
import type { MessagePort } from 'node:worker_threads';
import { KeelsonError } from '../../../../base/error';
import { CommandError } from '../../../../base/failure';
import { makeDirectory, syncWithParents } from '../../../../base/files/durable';
import { ConnectionLimit } from '../../../../base/node/network/connection-limit';
import { HeldDirectory } from '../../../../base/node/disk/held-directory';
import { openFilesLimit } from '../../../../base/node/process/open-files-limit';
import { RealClock } from '../../../../base/node/real-clock';
import type { Disk } from '../../../../base/ports/disk';
import { realCredentials } from '../../../../base/node/crypto/real-credentials';
import { RealDisk } from '../../../../base/node/disk/real-disk';
import { systemRandom } from '../../../../base/node/crypto/real-random';
import { ElapsedClock } from '../../../../base/node/elapsed-clock';
import { delay } from '../../../../base/ports/clock';
import type { Logger } from '../../../../base/ports/logger';
import { LevelEngineSet } from '../../../../store/engine/level/level-engine-set';
import { TWO_FOUNDINGS_REMEDY } from '../../../../store/founding';
import type { FirstStartWait, Replica } from '../../../../store/replica';
import { MEMBER_LOGIN } from '../../../../store/wire';
import { embeddedBudget } from '../../../replica/buffer-sizes';
import { hasHadLog, LIBRARY_STEPS, noteLogCreated } from '../../../../setup/data-dir/lost-data';
import { rejectLostData } from '../../../../setup/data-dir/lost-data';
import {
  checkMemberFile,
  lockMemberDirectory,
  checkMemberDirectory,
} from '../../../../setup/data-dir/member-file';
import { prepareUndo } from '../../../../setup/data-dir/undo-first-start';
import { openOnFullDisk } from '../../../replica/open-on-full-disk';
import { probeLevel } from '../../../replica/probe-level';
import { ClusterLog } from '../../../replica/cluster-log';
import { observeCluster } from '../../../replica/observe-cluster';
import { startService, type Defer, type RunningService } from '../../../service';
import {
  checkWithPeers,
  otherClusterError,
  requireNotRejected,
  type PeerVerdict,
} from '../../raft/peer-verdict';
import { watchOwners } from '../shared/lock-owners';
import {
  inheritedDeadlines,
  takeFolderOf,
  takeSharedFolder,
  type HostFolder,
} from '../shared/shared-directory';
import { failureOf, type Failure } from './failure';
import { FoundingHost } from './founding-host';
import { MemberNetwork } from './member-network';
import type { MemberPlan } from './plan';

/** On a full disk nothing can expire, and the store must open nevertheless. */
const EXPIRY_WAIT_MS = 5_000;

/** The calls that the program makes, `open` first. */
export class MemberHost {
  readonly #logger: Logger;
  readonly #clock = new RealClock();
  readonly #founding = new FoundingHost();
  #network: MemberNetwork | undefined;
  #held: HeldDirectory | undefined;
  #service: RunningService | undefined;
  #password = '';

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Resolves once the member listens. After a failure it holds nothing. */
  open(plan: MemberPlan): Promise<Failure | undefined> {
    return this.#failureOf(async () => {
      const logger = this.#logger;
      const first = plan.isFounding
        ? await this.#founding.found(plan, this.#clock, logger)
        : undefined;
      const found = first === undefined ? plan : { ...plan, directoryId: first.id };
      const starting = startService(logger, (defer) => this.#start(found, defer));
      this.#service = await starting.finally(() => first?.close());
    });
  }

  /** Resolves when a round of the first start has ended in a wait. */
  nextWait(): Promise<FirstStartWait> {
    return this.#founding.nextWait();
  }

  /** Fails `open`, unless the member has founded its cluster. */
  cancelFounding(): void {
    this.#founding.cancel();
  }

  /** The password with which other members accept the program's calls as this member's. */
  password(): string {
    return this.#password;
  }

  connect(port: MessagePort): void {
    this.#network?.connect(port);
  }

  /** Resolves when the member has stopped. After a failure, nothing may be synced again (R61). */
  ended(): Promise<Failure | undefined> {
    return this.#failureOf(async () => this.#service?.ended);
  }

  async close(): Promise<void> {
    try {
      await this.#service?.close();
    } catch (error) {
      // A program may delete a temporary directory first.
      if (this.#held?.loss() === undefined) throw error;
      this.#logger.warn('the store has closed', { error: this.#held.loss()?.message });
    }
  }

  #failureOf(run: () => Promise<void>): Promise<Failure | undefined> {
    return run().then(
      () => undefined,
      (error: unknown) => failureOf(this.#held?.explain(error) ?? error),
    );
  }

  async #start(plan: MemberPlan, defer: Defer): Promise<Omit<RunningService, 'close'>> {
    const { directory: root, config, isShared = false } = plan;
    const clock = this.#clock;
    const logger = this.#logger;
    const held = (this.#held = await holdDirectory(plan, defer));
    const disk = await takeDirectory(plan, held, defer);
    this.#claimDirectory(plan, held, defer);
    const folder = await held.use((at) => takeFolder(plan, at));
    const connections = new ConnectionLimit({ clock, logger });
    const network = (this.#network = new MemberNetwork(plan, { connections, logger }));
    const { random } = systemRandom();
    const { random: logRandom } = systemRandom();
    const isLogCreationAllowed = config.isLogCreationAllowed !== false && !held.useSync(hasHadLog);
    const replica = await openOnFullDisk({
      config: {
        ...config,
        isLogCreationAllowed,
        memory: embeddedBudget(),
        votesOnceCaughtUp: true,
        announcesAddress: true,
      },
      clock,
      random,
      logRandom,
      disk,
      directory: root,
      logger,
      network,
      originOf: network.originOf,
      credentials: realCredentials(),
      createEngines: () => this.#createEngines(plan, disk),
      waitsForSpace: false,
      leaseClock: new ElapsedClock(),
      leaseJournal: folder?.deadlines ?? inheritedDeadlines(held.anchored),
    });
    network.rejectsClients = true;
    defer(() => replica.close());
    held.confirm();
    defer(disk.waitForDescriptors({ clock, logger }));
    this.#password = replica.keys?.sign(MEMBER_LOGIN) ?? '';
    if (plan.network === undefined) await this.#checkMembers(plan, replica);
    defer(logCluster(replica, clock, new ClusterLog(logger, config.peers)));
    const running = Promise.race([replica.run(), held.whenLost(clock)]);
    const { checked, refused } = this.#checkWithPeers(plan, held, replica, network, running);
    const failed = refused.then((error) => {
      network.rejectsClients = true;
      throw error;
    });
    const ended = Promise.race([running, failed]);
    const refusal = await Promise.race([ended, checked]);
    if (refusal instanceof Error) throw refusal;
    if (plan.network !== undefined) {
      await Promise.race([ended, this.#takeAddress(plan, held, replica, defer)]);
      await this.#checkMembers(plan, replica);
    }
    // Not earlier: a first start that fails takes its log back.
    held.useSync(noteLogCreated);
    network.rejectsClients = false;
    if (folder !== undefined) {
      await this.#clearOverdue(folder, { replica, isShared, ended }, defer);
      if (isShared) defer(await network.share(folder.socketPath));
    }
    return { addresses: [replica.address], ended, renewCertificates: () => undefined };
  }

  #createEngines({ directory, config }: MemberPlan, disk: Disk): LevelEngineSet {
    return new LevelEngineSet({
      clock: this.#clock,
      disk,
      root: directory,
      quotaBytes: config.quotaBytes,
      openFilesLimit: openFilesLimit(),
      probe: probeLevel,
      logger: this.#logger,
    });
  }

  /** Checks or writes `member.json`. A first start that fails takes its files back. */
  #claimDirectory(plan: MemberPlan, held: HeldDirectory, defer: Defer): void {
    const undo = prepareUndo(held, 'store');
    defer(() => {
      if (this.#isUnseenFounder(plan)) undo();
    });
    held.useSync((at) => checkMemberFile(at, plan.config, 'allowed'));
    held.useSync((at) => rejectLostData(at, plan.config, { steps: LIBRARY_STEPS }));
    held.useSync(requireNotRejected);
  }

  /** Whether the start has failed before any program or peer could know of this member. */
  #isUnseenFounder({ network }: MemberPlan): boolean {
    const hasMetPeer = this.#network?.peers.mayHaveMetPeer === true;
    // A store without `members` stores no option, and others may share its directory.
    return this.#service === undefined && network !== undefined && !hasMetPeer;
  }

  /** A process that has just opened the store must find no overdue key, nor a stale lock. */
  async #clearOverdue(
    folder: HostFolder,
    { replica, isShared, ended }: { replica: Replica; isShared: boolean; ended: Promise<unknown> },
    defer: Defer,
  ): Promise<void> {
    const waited = new AbortController();
    const limit = Promise.race([ended, delay(this.#clock, EXPIRY_WAIT_MS, waited.signal)]);
    // In this order, because a revoke of an overdue lease would leave no expiry to wait for.
    await Promise.race([limit, folder.deadlines.caughtUp])
      .then(() => Promise.race([limit, this.#releaseLocks(folder.path, replica, isShared, defer)]))
      .finally(() => waited.abort());
  }

  /** Stores the given address of the only voter. Members that join dial the stored one. */
  async #takeAddress(
    { config }: MemberPlan,
    held: HeldDirectory,
    replica: Replica,
    defer: Defer,
  ): Promise<void> {
    const { memberId, address } = config;
    const { kv } = replica;
    const { members } = await kv.membership.memberList();
    const own = members.find((each) => each.memberId === memberId);
    if (replica.voters.join() !== memberId || own?.address === address) return;
    const waited = new AbortController();
    try {
      // The read waits until this member leads.
      await kv.currentRevision();
      // No cluster would ever revoke the lock of a process that shared the directory.
      const folder = await held.use(takeFolderOf);
      const released = folder && this.#releaseLocks(folder.path, replica, false, defer);
      await Promise.race([released, delay(this.#clock, EXPIRY_WAIT_MS, waited.signal)]);
      await kv.membership.memberMove(memberId, address);
    } catch (error) {
      // As on a full disk. The store must open nevertheless, and the next start tries again.
      if (!(error instanceof KeelsonError)) throw error;
      this.#logger.warn("failed to store this member's address", { error: error.message });
    } finally {
      waited.abort();
    }
  }

  /** Resolves once the locks of dead processes are released. That goes on in the background. */
  #releaseLocks(folder: string, { kv }: Replica, isShared: boolean, defer: Defer): Promise<void> {
    const stopped = new AbortController();
    defer(() => stopped.abort());
    return new Promise((onReleased) => {
      const watch = { folder, kv, clock: this.#clock, logger: this.#logger, isShared, onReleased };
      void watchOwners({ ...watch, directory: this.#held }, stopped.signal);
    });
  }

  #checkWithPeers(
    plan: MemberPlan,
    held: HeldDirectory,
    replica: Replica,
    { peers }: MemberNetwork,
    ended: Promise<void>,
  ): PeerVerdict {
    if (plan.network === undefined) {
      return { checked: Promise.resolve(undefined), refused: new Promise(() => undefined) };
    }
    const { directory, config } = plan;
    const hasData = (): boolean => replica.kv.localRevision() > 1;
    const wasEmpty = replica.term === 0;
    const { checked, refused } = checkWithPeers({
      directory: held,
      network: peers,
      clock: this.#clock,
      settings: config.raft,
      ended,
      term: () => replica.term,
      voterCount: () => replica.voters.length,
      isVoterAt: (address) =>
        replica
          .peers()
          .some((peer) => peer.address === address && replica.voters.includes(peer.id)),
      hasData,
      hasListened: plan.isFounding,
      get rejectedText() {
        // An empty member soon looks like a founding of its own, but has no data to keep.
        return rejectedText(plan, wasEmpty ? [] : replica.foundingConflicts);
      },
    });
    // The cluster's id depends on its founders, so a wrong list of them shows as a stranger.
    // So does another backup, from which a state begins at index 1.
    const isNew = replica.term === 0 || replica.figures().commitIndex === 1;
    // A restored member goes on while the rest can be a quorum: the stranger may be the wrong one.
    const isOutvoted = (): boolean => isNew && 2 * peers.strangerCount >= replica.voters.length;
    const strangerError = (): Error | undefined =>
      peers.stranger !== undefined && (isOutvoted() || !hasData() || replica.voters.length === 1)
        ? otherClusterError(directory, peers.stranger)
        : undefined;
    return { checked: checked.then((error) => error ?? strangerError()), refused };
  }

  async #checkMembers({ directory, config, network }: MemberPlan, replica: Replica): Promise<void> {
    const { members } = await replica.kv.membership.memberList();
    const [stored, given] = [members, config.peers].map((list) =>
      list
        .map(({ name, address }) => `${name}=${address}`)
        .sort()
        .join(','),
    );
    if (network !== undefined) {
      if (members.length === 0 || stored === given) return;
      this.#logger.warn(
        '"members" differs from the stored membership, which counts. If a stored address is ' +
          'wrong, call memberMove with the right one, even if other members already list that',
        { stored, given },
      );
    } else if (members.filter(({ role }) => role !== 'learner').length !== 1) {
      throw new CommandError(
        `${directory} belongs to a cluster (${stored}): pass "members" to openStore, or --endpoints to a command.`,
      );
    }
  }
}

function logCluster(replica: Replica, clock: RealClock, log: ClusterLog): () => void {
  return observeCluster(replica, clock, (view) => {
    log.observe(view);
    log.observeAddresses(view, (id) => replica.addressOf(id));
  });
}

function rejectedText({ directory, config }: MemberPlan, conflicts: readonly string[]): string {
  const [conflict] = conflicts;
  if (conflict !== undefined) {
    return `Cannot use ${directory}, because ${conflict}. ${TWO_FOUNDINGS_REMEDY}.`;
  }
  return (
    `The cluster rejects ${config.name}, because ${directory} is empty or an old copy, and the ` +
    'member could vote twice. If its volume is missing, mount it. Otherwise remove the member with ' +
    'memberRemove, then open a new directory with a new "id" and "join: true".'
  );
}

/** Prepares the folder `shared`, except in a cluster, whose next leader may run elsewhere. */
async function takeFolder(plan: MemberPlan, directory: string): Promise<HostFolder | undefined> {
  if (plan.isShared === true) return takeSharedFolder(directory);
  return plan.network === undefined ? takeFolderOf(directory) : undefined;
}

async function holdDirectory(plan: MemberPlan, defer: Defer): Promise<HeldDirectory> {
  if (plan.directoryId === undefined) await makeDirectory(plan.directory);
  const held = HeldDirectory.hold(plan.directory, plan.directoryId);
  defer(() => held.close());
  defer(() => held.confirm());
  if (plan.isUnsynced === true) await syncWithParents(plan.directory);
  return held;
}

async function takeDirectory(
  plan: MemberPlan,
  held: HeldDirectory,
  defer: Defer,
): Promise<RealDisk> {
  const { directory } = plan;
  const disk = RealDisk.on(held);
  // Before the lock, which would overwrite a foreign file of its name.
  held.useSync((at) => checkMemberDirectory(at, 'allowed'));
  if (plan.isShared !== true) {
    const sharing = plan.network === undefined ? ', or pass shared: true in every call' : '';
    const remedy = `Close the store there first${sharing}.`;
    const lock = await lockMemberDirectory(disk, directory, 'open', remedy);
    defer(() => lock.release());
  }
  defer(() => disk.close());
  disk.prepareWriter();
  return disk;
}
