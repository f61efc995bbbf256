/** Checks the options of a durable store, and derives who the member is. */
import { existsSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import {
  BOOLEAN,
  checkArgument,
  checkFields,
  isOptions,
  POSITIVE,
  SIGNAL,
  PATH,
  STRING,
  type Rule,
} from '../../../../base/arguments/check-fields';
import { unusableLink } from '../../../../base/node/network/unusable-link';
import type { Network } from '../../../../base/ports/network';
import {
  DEFAULT_LOG_RETENTION,
  RAFT_PROFILES,
  raftError,
  type RaftSettings,
} from '../../../../raft';
import type { FirstStartOptions, ReplicaConfig } from '../../../../store/replica';
import { SOLE_ADDRESS, SOLE_ID } from '../../../../store/replica/first-start/sole-identity';
import { tokenDigest } from '../../../../store/replica/membership/log-mark';
import { memberIdOf } from '../../../../setup/data-dir/data-directory';
import { hasHadLog } from '../../../../setup/data-dir/lost-data';
import { lacksData, readMemberFile } from '../../../../setup/data-dir/member-file';
import {
  findUnfinishedRestore,
  unfinishedRestoreText,
} from '../../../../setup/data-dir/unfinished-build';
import { readKnownPeers } from '../../../../setup/data-dir/known-peers';
import {
  NAME,
  NETWORK_RULES,
  openNetwork,
  type ListenerParts,
  type NetworkOptions,
} from '../../raft/create-network';
import { checkMembers, MEMBER_RULES } from '../../raft/options';
import { COMMON_RULES, historyKeptMsOf, type DurableOptions } from '../open-options';

/** All that the member's helper needs, as plain data. */
export interface MemberPlan {
  readonly directory: string;
  readonly config: ReplicaConfig & { readonly raft: RaftSettings };
  /** Undefined for a store without `members`, which opens no socket. */
  readonly network: PeerOptions | undefined;
  /** The `id` of the directory, if the program has looked at it and still holds it. */
  readonly directoryId?: string | undefined;
  /** Set if the member has no data, and must first ask its peers (S68). */
  readonly first?: Pick<FirstStartOptions, 'intent' | 'mayFound'>;
  /** The helper has then locked the directory before it gets the plan. */
  readonly isShared?: boolean;
  /** The program has created the directory, but its thread may not sync. */
  readonly isUnsynced?: boolean;
}

type PeerOptions = NetworkOptions & { readonly id: string };

const CALLER = 'openStore';

/** The default name determines the ids in the directory, and so must never change. */
export const DEFAULT_CLUSTER = 'store';

/** A store without peers is often small, and opened by short programs. */
const SOLE_CONFIG = {
  // On a full disk, the spare segment must free more than the floor of `space/headroom.ts`.
  smallWal: { firstSegmentBytes: 384 * 1024, catchUpBytes: 64 * 1024 },
  // It cannot dial the peers that it once had.
  rememberedPeers: [],
};

/** What leaving out an option selects. An explicit undefined, as from an unset variable, throws. */
const IF_LEFT_OUT = {
  directory: 'a store in memory, which keeps nothing',
  members: 'a store that no other process shares',
};

const RULES: Readonly<Record<keyof DurableOptions, Rule>> = {
  directory: PATH,
  shared: BOOLEAN,
  id: NAME,
  members: { ...MEMBER_RULES.members, isRequired: false },
  join: BOOLEAN,
  joinUser: STRING,
  joinPassword: STRING,
  bootstrap: BOOLEAN,
  selfHeal: BOOLEAN,
  ...NETWORK_RULES,
  ...COMMON_RULES,
  signal: SIGNAL,
  profile: MEMBER_RULES.profile,
  quotaBytes: POSITIVE,
  undeleteKeptMs: {
    expected: 'a non-negative number',
    accepts: (value) => typeof value === 'number' && value >= 0,
  },
  retainedLogBytes: MEMBER_RULES.retainedLogBytes,
  slowRequestMs: POSITIVE,
  logger: MEMBER_RULES.logger,
};

/** A new cluster derives its id from its founders, so that different lists never mix their logs. */
export function planMember(options: DurableOptions): MemberPlan {
  const { cluster = DEFAULT_CLUSTER, members, quotaBytes, join = false } = options;
  const { joinUser: user, joinPassword: password = '' } = options;
  const directory = resolve(options.directory);
  rejectFile(directory);
  const found = readMemberFile(directory);
  if (found === 'missing') requireNoRestore(directory);
  const mustExist = options.bootstrap === false && !join;
  const isHealing = options.selfHeal === true && lacksData(directory);
  if (mustExist && found === 'missing' && !isHealing) {
    throw raftError(
      'RAFT_DIRECTORY_UNUSABLE',
      `${directory} holds no store, and "bootstrap" is false. Pass true to found a new store. ` +
        'To add this member to a running store, pass "join: true". ' +
        'If this member has lost its data, remove it with memberRemove, then open a new "id" ' +
        'with "join: true". If no quorum has the data, restore a backup with restoreStore.',
    );
  }
  const stored = typeof found === 'object' ? found : undefined;
  const id = options.id ?? stored?.name ?? SOLE_ID;
  if (stored?.name === SOLE_ID && id !== SOLE_ID) {
    throw raftError(
      'RAFT_DIRECTORY_UNUSABLE',
      `${directory} belongs to ${SOLE_ID} of cluster ${stored.clusterId}. To grow this store, ` +
        `open it with the id "${SOLE_ID}". Each member that joins needs a new directory.`,
    );
  }
  // Founders need the same order everywhere.
  const names = members === undefined ? [id] : Object.keys(members).sort();
  const clusterId = memberIdOf(cluster, names.join());
  const peerOf = (name: string): ReplicaConfig['peers'][number] => ({
    memberId: memberIdOf(clusterId, name),
    name,
    address: members?.[name] ?? SOLE_ADDRESS,
  });
  const retainedBytes = options.retainedLogBytes ?? (members === undefined ? 0 : 'auto');
  const config = withStoredIdentity(
    {
      clusterId,
      ...peerOf(id),
      peers: names.map(peerOf),
      token: cluster === DEFAULT_CLUSTER ? undefined : tokenDigest(cluster),
      isJoining: join,
      isLogCreationAllowed: !mustExist,
      isMutuallyAuthenticated: options.tls !== undefined,
      isSelfHealing: options.selfHeal === true,
      joinLogin: user === undefined ? undefined : { user, password },
      raft: RAFT_PROFILES[options.profile ?? 'default'],
      historyKeptMs: historyKeptMsOf(options),
      undeleteKeptMs: options.undeleteKeptMs,
      // Progress keeps an idle watch within the history.
      watchProgressMs: 5_000,
      slowThresholds: { applyMs: options.slowRequestMs, requestMs: options.slowRequestMs },
      retention: { ...DEFAULT_LOG_RETENTION, retainedBytes },
      ...(members === undefined && SOLE_CONFIG),
      ...(quotaBytes !== undefined && { quotaBytes }),
    },
    directory,
  );
  const intent = intentOf(options, directory);
  const mayFound = options.bootstrap !== false && config.isJoining !== true;
  const first = intent && { first: { intent, mayFound } };
  return { directory, config, network: peerOptionsOf(options), ...first };
}

/** Takes the IDs from the directory, where the first start of a member that joins has put them. */
export function withStoredIdentity(
  config: MemberPlan['config'],
  directory: string,
): MemberPlan['config'] {
  const stored = readMemberFile(directory);
  if (typeof stored !== 'object') return config;
  const { clusterId } = stored;
  // The IDs of members that have healed do not follow from their names.
  const isHealed =
    stored.name === config.name && stored.memberId !== memberIdOf(clusterId, config.name);
  const known = isHealed ? [stored, ...readKnownPeers(directory)] : [];
  const idOf = (name: string): string =>
    known.find((each) => each.name === name)?.memberId ?? memberIdOf(clusterId, name);
  return {
    ...config,
    clusterId,
    memberId: idOf(config.name),
    peers: config.peers.map((peer) => ({ ...peer, memberId: idOf(peer.name) })),
    isJoining: config.isJoining === true || isHealed,
  };
}

/** Undefined if the member has nothing to ask its peers. */
function intentOf(
  { members = {}, selfHeal, join, bootstrap }: DurableOptions,
  directory: string,
): FirstStartOptions['intent'] | undefined {
  if (!lacksData(directory)) return undefined;
  if (selfHeal === true) return 'heal';
  if (join === true) return readMemberFile(directory) === 'missing' ? 'join' : undefined;
  const hasCofounders = bootstrap === true && Object.keys(members).length > 1;
  return hasCofounders && !hasHadLog(directory) ? 'found' : undefined;
}

/** An empty store would take the place of the restored one. */
function requireNoRestore(directory: string): void {
  const path = findUnfinishedRestore(directory);
  if (path !== undefined) throw raftError('RAFT_DIRECTORY_UNUSABLE', unfinishedRestoreText(path));
}

/** The system's error would name a path below the file. */
export function rejectFile(directory: string): void {
  let path = directory;
  while (!existsSync(path) && path !== dirname(path)) path = dirname(path);
  if (statSync(path).isDirectory()) return;
  const message = `Cannot use ${directory} as a directory: the file ${path} is in the way.`;
  throw raftError('RAFT_DIRECTORY_UNUSABLE', message);
}

/** The options that concern the other members, if there are any. */
export function peerOptionsOf(options: DurableOptions): PeerOptions | undefined {
  const { id, cluster = DEFAULT_CLUSTER, insecurePlaintext, listen } = options;
  // A Proxy or a module cannot be sent to the member, and an instance would lose its getters.
  const given = options.tls;
  const tls = given && { ...given, ca: given.ca, cert: given.cert, key: given.key };
  return id === undefined ? undefined : { id, cluster, tls, insecurePlaintext, listen };
}

/** The way to the other members. Throws a `TypeError` for unfit certificates. */
export function peerNetworkOf(options: PeerOptions | undefined, parts?: ListenerParts): Network {
  if (options !== undefined) return openNetwork(CALLER, options, [options.id], parts);
  return {
    listen: (address) => Promise.resolve({ address, close: () => Promise.resolve() }),
    dial: (address, _protocol, handler) =>
      unusableLink(address, handler, 'no "members" were given'),
  };
}

/** Returns a copy, or throws a `TypeError` that names the first wrong option. */
export function checkOptions(options: DurableOptions, caller = CALLER): DurableOptions {
  // First, because the other messages show the value.
  if (isOptions(options) && !['string', 'undefined'].includes(typeof options.joinPassword)) {
    throw new TypeError(`${caller}: "joinPassword" must be a string`);
  }
  const checked = checkFields(caller, options, RULES);
  if ((options.joinUser === undefined) !== (options.joinPassword === undefined)) {
    throw new TypeError(`${caller}: "joinUser" and "joinPassword" go together`);
  }
  for (const [name, result] of Object.entries(IF_LEFT_OUT)) {
    if (!(name in options) || Reflect.get(options, name) !== undefined) continue;
    throw new TypeError(
      `${caller}: "${name}" is undefined, perhaps from an unset environment variable. ` +
        `If you want ${result}, leave the option out.`,
    );
  }
  const { id, members } = options;
  if (!STRING.accepts(options.directory)) {
    const stray = Object.keys(options).find((name) => !(name in COMMON_RULES));
    throw new TypeError(`${caller}: "${stray}" requires "directory"`);
  }
  if (members !== undefined) {
    if (options.shared === true) {
      throw new TypeError(`${caller}: "shared" cannot be combined with "members"`);
    }
    checkArgument(caller, 'id', id, NAME);
    checkMembers(caller, { ...checked, id: id ?? '', members });
    return checked;
  }
  const names = [
    'join',
    'joinUser',
    'selfHeal',
    'tls',
    'insecurePlaintext',
    'listen',
    'cluster',
    'id',
  ] as const;
  const stray = names.find((name) => options[name] !== undefined);
  if (stray !== undefined) throw new TypeError(`${caller}: "${stray}" requires "members"`);
  return checked;
}
