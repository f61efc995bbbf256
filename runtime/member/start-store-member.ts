/** What every form of the store adds to `start-member.ts`: its identity, engines and replica. */
import { isDeepStrictEqual } from 'node:util';
import { CommandError } from '../../base/failure';
import type { HeldDirectory } from '../../base/node/disk/held-directory';
import { openFilesLimit } from '../../base/node/process/open-files-limit';
import { realCredentials } from '../../base/node/crypto/real-credentials';
import { systemRandom } from '../../base/node/crypto/real-random';
import { LevelEngineSet } from '../../store/engine/level/level-engine-set';
import {
  firstStart,
  type FirstIdentity,
  type FirstStartOptions,
  type FirstStartPorts,
  type Replica,
  type ReplicaConfig,
} from '../../store/replica';
import { tuningWith } from '../../store/tuning';
import { hasHadLog, rejectLostData, type LossSteps } from '../../setup/data-dir/lost-data';
import {
  checkMemberDirectory,
  checkMemberFile,
  lacksData,
  readMemberFile,
} from '../../setup/data-dir/member-file';
import { ClusterLog, type ClusterView } from '../../store/replica/membership/cluster-log';
import { knownPeersOf, readKnownPeers } from '../../setup/data-dir/known-peers';
import { observeCluster } from '../../store/replica/membership/observe-cluster';
import { openOnFullDisk } from '../../store/replica/recovery/open-on-full-disk';
import { probeLevel } from './probe-level';
import type { ServiceContext } from '../service';
import {
  startMember,
  type MemberForm,
  type MemberSite,
  type OpenedMember,
  type StartedMember,
} from './start-member';
import type { TakenDirectory } from './take-directory';

/** Asks the peers who the member is. `store` records the answer at the path that it gets. */
export type AskPeers = (
  options: Omit<FirstStartOptions, 'recovery'>,
  ports: Pick<FirstStartPorts, 'network' | 'originOf' | 'findBackup' | 'onWait'>,
  store: (identity: FirstIdentity, anchored: string) => void,
) => Promise<void>;

/** The first start of a member that was seen to have no data. */
export type FirstStart = (ask: AskPeers, held: HeldDirectory) => Promise<void>;

/** What a form of the store tells the sequence before it begins. */
export interface StoreForm<Identity> extends Omit<MemberForm, 'checkFiles' | 'firstStart'> {
  readonly otherFiles: Parameters<typeof checkMemberDirectory>[1];
  readonly steps: LossSteps;
  readonly firstStart?: FirstStart | undefined;
  /** Says who the member is. It is called under the lock, after the first start. */
  readonly identify: (held: HeldDirectory) => Identity;
}

/** What a form decides about its replica. */
export interface ReplicaParts extends Omit<
  Parameters<typeof openOnFullDisk>[0],
  keyof ServiceContext | 'logRandom' | 'disk' | 'directory' | 'credentials' | 'createEngines'
> {
  readonly onWrite?: ConstructorParameters<typeof LevelEngineSet>[0]['onWrite'];
}

/** What a form of the store wires its parts to. */
export interface StoreSite extends Omit<MemberSite, 'open' | 'lost'> {
  readonly open: (parts: ReplicaParts) => Promise<OpenedReplica>;
}

/** A replica that listens. */
export interface OpenedReplica extends Pick<OpenedMember<Replica>, 'checkWithPeers'> {
  readonly replica: Replica;
  readonly log: ClusterLog;
  /** Resolves after the stop, and rejects if the replica fails or its directory is lost. */
  readonly ended: Promise<void>;
  /** Call it before a client can get a response. From then on, `onView` follows the cluster. */
  readonly admit: (onView?: (view: ClusterView) => void) => void;
}

/** Runs the sequence for a replica. `assemble` gets a directory that is this member's own. */
export function startStoreMember<
  Identity extends { config: ReplicaConfig },
  Service extends object,
>(
  form: StoreForm<Identity>,
  context: ServiceContext,
  assemble: (site: StoreSite, identity: Identity) => Promise<Service>,
): Promise<Service & StartedMember> {
  const { otherFiles, steps, firstStart: first } = form;
  let fileBefore = '';
  const checkFiles = (at: string): void => {
    checkMemberDirectory(at, otherFiles);
    if (first !== undefined) fileBefore = memberFileText(at);
  };
  const ask = (taken: TakenDirectory): AskPeers => askerOf(taken, fileBefore, steps, context);
  return startMember(
    { ...form, checkFiles, firstStart: first && ((taken) => first(ask(taken), taken.held)) },
    context,
    (site) => {
      const identity = form.identify(site.held);
      site.held.useSync((at) => {
        checkMemberFile(at, identity.config, otherFiles);
        rejectLostData(at, identity.config, { steps });
      });
      return assemble({ ...site, open: (parts) => openReplica(site, parts, context) }, identity);
    },
  );
}

function memberFileText(directory: string): string {
  return JSON.stringify(readMemberFile(directory));
}

function askerOf(
  { held, disk }: TakenDirectory,
  fileBefore: string,
  { recovery }: LossSteps,
  context: ServiceContext,
): AskPeers {
  const requireEmpty = (): void => {
    if (held.useSync(lacksData) && held.useSync(memberFileText) === fileBefore) return;
    throw new CommandError(
      `Data has appeared in ${held.path} while the member was starting without any. Nothing ` +
        'there was changed. Start the member again.',
    );
  };
  return async (options, ports, store) => {
    requireEmpty();
    const mayFound = options.mayFound && !held.useSync(hasHadLog);
    const identity = await firstStart(
      { ...options, mayFound, recovery },
      { ...context, ...ports, disk, logRandom: systemRandom().random, requireEmpty },
    );
    requireEmpty();
    held.useSync((anchored) => store(identity, anchored));
  };
}

async function openReplica(
  { held, disk, defer, lost, open }: MemberSite,
  { onWrite, ...parts }: ReplicaParts,
  { clock, random, logger }: ServiceContext,
): Promise<OpenedReplica> {
  const { path: directory } = held;
  const config = {
    rememberedPeers: held.useSync(readKnownPeers),
    ...parts.config,
    // Its votes were in the log, even if state and log are gone together (R66).
    isLogCreationAllowed: parts.config.isLogCreationAllowed !== false && !held.useSync(hasHadLog),
  };
  const { quotaBytes } = config;
  const tuning = tuningWith(config.tuning);
  const common = { disk, clock, logger };
  const engines = { root: directory, quotaBytes, tuning, ...(onWrite && { onWrite }) };
  const options = {
    ...parts,
    ...common,
    config,
    directory,
    random,
    logRandom: systemRandom().random,
    credentials: realCredentials(),
    createEngines: () =>
      new LevelEngineSet({
        ...common,
        ...engines,
        probe: probeLevel,
        openFilesLimit: openFilesLimit(),
      }),
  };
  const { member: replica, ...opened } = await open(
    parts.network,
    (network) => openOnFullDisk({ ...options, network }),
    (member) => member.close(),
  );
  const ended = Promise.race([replica.run(), lost]);
  // A start that fails reports its own error.
  ended.catch(() => undefined);
  const log = new ClusterLog(logger, config.peers);
  const admit: OpenedReplica['admit'] = (onView) => {
    opened.admit();
    const stop = observeCluster(replica, clock, (view) => {
      log.observe(view);
      rememberPeers(replica, config.peers, view.list.members);
      onView?.(view);
    });
    defer(stop);
  };
  return { ...opened, replica, log, ended, admit };
}

function rememberPeers(
  { hints }: Replica,
  configured: ReplicaConfig['peers'],
  members: ReplicaConfig['peers'],
): void {
  const peers = knownPeersOf(members);
  const known = hints.value.peers ?? knownPeersOf(configured);
  if (peers.length > 0 && !isDeepStrictEqual(peers, known)) hints.note({ peers });
}
