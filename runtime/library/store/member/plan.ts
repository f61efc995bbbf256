/** Checks the options of a durable store, and derives who the member is. */
import { resolve } from 'node:path';
import {
  BOOLEAN,
  checkArgument,
  checkFields,
  required,
  SIGNAL,
  STRING,
  type Rule,
} from '../../../../base/arguments/check-fields';
import type { Network } from '../../../../base/ports/network';
import { RAFT_PROFILES } from '../../../../raft';
import type { ReplicaConfig } from '../../../../store/replica';
import { memberIdOf } from '../../../data-dir/data-directory';
import { NAME, NETWORK_RULES, openNetwork, type NetworkOptions } from '../../raft/create-network';
import { checkMembers, MEMBER_RULES } from '../../raft/options';
import { COMMON_RULES, historyKeptMsOf, POSITIVE, type DurableOptions } from '../open-options';

/** All that the member's thread needs, as plain data. */
export interface MemberPlan {
  readonly directory: string;
  readonly config: ReplicaConfig;
  /** Undefined for a store without `members`, which opens no socket. */
  readonly network: NetworkOptions | undefined;
}

const CALLER = 'openStore';

/** These are stored in the directory, or determine its ids, so they must never change. */
const DEFAULT_CLUSTER = 'store';
const SOLE_ID = 'local';
const SOLE_ADDRESS = 'localhost:0';

const RULES: Readonly<Record<keyof DurableOptions, Rule>> = {
  directory: required(STRING),
  id: NAME,
  members: { ...MEMBER_RULES.members, isRequired: false },
  join: BOOLEAN,
  ...NETWORK_RULES,
  clusterId: {
    expected: 'a string of 16 hex digits',
    accepts: (value) => typeof value === 'string' && /^[0-9a-f]{16}$/.test(value),
  },
  ...COMMON_RULES,
  signal: SIGNAL,
  profile: MEMBER_RULES.profile,
  quotaBytes: POSITIVE,
  holdFormat: BOOLEAN,
  logger: MEMBER_RULES.logger,
};

/** Throws a `TypeError` that names the first wrong option. */
export function planMember(options: DurableOptions): MemberPlan {
  checkOptions(options);
  const { id = SOLE_ID, cluster = DEFAULT_CLUSTER, members, quotaBytes } = options;
  const { clusterId = memberIdOf('store', cluster), tls, insecurePlaintext, listen } = options;
  const peerOf = (name: string, address = SOLE_ADDRESS): ReplicaConfig['peers'][number] => ({
    memberId: memberIdOf(clusterId, name),
    name,
    address,
  });
  // Founders need the same order everywhere.
  const names = members === undefined ? [id] : Object.keys(members).sort();
  return {
    directory: resolve(options.directory),
    config: {
      clusterId,
      ...peerOf(id, members?.[id]),
      peers: names.map((name) => peerOf(name, members?.[name])),
      isJoining: options.join === true,
      isMutuallyAuthenticated: tls !== undefined,
      raft: RAFT_PROFILES[options.profile ?? 'default'],
      historyKeptMs: historyKeptMsOf(options),
      // Progress keeps an idle watch within the history.
      watchProgressMs: 5_000,
      holdFormat: options.holdFormat,
      ...(quotaBytes !== undefined && { quotaBytes }),
    },
    network: members && { cluster, tls, insecurePlaintext, listen },
  };
}

/** The way to the other members. Throws a `TypeError` for unfit certificates. */
export function peerNetworkOf({ network, config }: MemberPlan): Network | undefined {
  return network && openNetwork(CALLER, network, [config.name]);
}

function checkOptions(options: DurableOptions): void {
  checkFields(CALLER, options, RULES);
  const { id, members } = options;
  if ('members' in options) {
    // Undefined, it would make each copy of a service a store of its own.
    checkArgument(CALLER, 'members', members, MEMBER_RULES.members);
    checkArgument(CALLER, 'id', id, NAME);
    checkMembers(CALLER, { ...options, id: id ?? '', members: members ?? {} });
    return;
  }
  // An `id` alone is more likely a mistake than a name, unless it is that of a restored member.
  const names = ['join', 'tls', 'insecurePlaintext', 'listen', 'cluster', 'id'] as const;
  const stray = names.find((name) => options[name] !== undefined);
  if (stray === undefined || (stray === 'id' && options.clusterId !== undefined)) return;
  throw new TypeError(`${CALLER}: "${stray}" requires "members"`);
}
