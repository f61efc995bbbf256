/** The options of `startRaftNode`, and their validation. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { types } from 'node:util';
import {
  BOOLEAN,
  checkArgument,
  checkFields,
  isOptions,
  isRecord,
  oneOf,
  required,
  PATH,
  type Rule,
} from '../../../base/arguments/check-fields';
import type { Logger } from '../../../base/ports/logger';
import { RAFT_LIMITS } from '../../../raft';
import type { RaftStateMachine } from '../../../raft/embedded';
import {
  ADDRESS,
  checkPlaintext,
  NAME,
  NETWORK_RULES,
  type NetworkOptions,
} from './create-network';

/** Receives a message and its fields. `console` fits. */
export type RaftLogger = Pick<Logger, 'info' | 'warn' | 'error'>;

export interface StartRaftNodeOptions<Command = unknown, Result = unknown, State = unknown>
  extends RaftStateMachine<Command, Result, State>, NetworkOptions {
  /** This member's key in `members`: lower-case letters, digits, `-` and `.`. */
  readonly id: string;
  /**
   * `host:port` by id. At the first start these are the voters, and must be the same on all of
   * them. Afterwards they only supply addresses.
   */
  readonly members: Readonly<Record<string, string>>;
  /** Holds the WAL and the snapshot. It is created if missing, and locked. */
  readonly directory: string;
  /** At the first start, waits for `addMember` on an existing cluster instead of founding one. */
  readonly join?: boolean | undefined;
  /**
   * Whether an empty directory may found a cluster. Required unless `join` is true, which ignores
   * it. Pass true at the first start, and false afterwards, so that a lost directory is an error
   * and not a second, empty cluster. True at a later start logs a warning.
   */
  readonly bootstrap?: boolean | undefined;
  /** The election timeout: from 500 ms (`default`), 200 ms (`up`) or 100 ms (`fast`). */
  readonly profile?: 'default' | 'up' | 'fast' | undefined;
  /** How long a request may take, elections included. Default 10 s. `addMember` makes two. */
  readonly requestTimeoutMs?: number | undefined;
  /**
   * Takes a snapshot and compacts the log after this many entries, by default 10,000. That also
   * happens after 16 MiB of commands, once they outweigh the state.
   */
  readonly snapshotEveryEntries?: number | undefined;
  /**
   * Disk space for the log that lagging members catch up from. Default: twice the state, at least
   * 64 MiB.
   */
  readonly retainedLogBytes?: number | undefined;
  /** By default, warnings and errors go to stderr, each message at most once a minute. */
  readonly logger?: RaftLogger | undefined;
}

type StartChoice = Pick<StartRaftNodeOptions, 'bootstrap' | 'join'>;

const CALLER = 'startRaftNode';

const SYNCHRONOUS: Rule = required({
  expected: 'a synchronous function',
  accepts: (value) => typeof value === 'function' && !types.isAsyncFunction(value),
});

const POSITIVE_INTEGER: Rule = {
  expected: 'a positive integer',
  accepts: (value) => Number.isSafeInteger(value) && Number(value) > 0,
};

/** The rules of {@link StartRaftNodeOptions}. */
export const MEMBER_RULES: Readonly<Record<keyof StartRaftNodeOptions, Rule>> = {
  id: required(NAME),
  members: required({ expected: 'an object of "host:port" by id', accepts: isOptions }),
  directory: required(PATH),
  apply: SYNCHRONOUS,
  snapshot: SYNCHRONOUS,
  restore: SYNCHRONOUS,
  join: BOOLEAN,
  bootstrap: BOOLEAN,
  ...NETWORK_RULES,
  profile: oneOf('default', 'up', 'fast'),
  requestTimeoutMs: POSITIVE_INTEGER,
  snapshotEveryEntries: POSITIVE_INTEGER,
  retainedLogBytes: {
    expected: 'a non-negative integer',
    accepts: (value) => Number.isSafeInteger(value) && Number(value) >= 0,
  },
  logger: {
    expected: 'an object with the methods info, warn and error',
    accepts: (value) =>
      isRecord(value) &&
      ['info', 'warn', 'error'].every((name) => typeof value[name] === 'function'),
  },
};

/** Throws a `TypeError` that names the first wrong option. */
export function checkOptions(options: StartRaftNodeOptions): void {
  checkFields(CALLER, options, MEMBER_RULES);
  checkMembers(CALLER, options);
  requireStartChoice(CALLER, options);
}

/** An empty directory may be new or lost, and only the caller knows which (R66). */
export function requireStartChoice(caller: string, { bootstrap, join }: StartChoice): void {
  if (bootstrap !== undefined || join === true) return;
  throw new TypeError(
    `${caller}: "members" requires "bootstrap" or "join", so that a lost directory cannot found ` +
      'a second cluster. Pass "bootstrap: false" if this member has started before, ' +
      '"bootstrap: true" to found a cluster, or "join: true" to be added to one.',
  );
}

/** Keeping the options of a first start is unsafe. */
export function warnOfEmptyStart(
  { bootstrap, join, directory }: StartChoice & { readonly directory: string },
  logger: RaftLogger,
): void {
  if (bootstrap !== true && join !== true) return;
  if (!existsSync(resolve(directory, 'wal'))) return;
  logger.warn(
    `"${join === true ? 'join' : 'bootstrap'}: true" is still given after the first start, so a ` +
      'member that loses its directory starts empty, which can lose acknowledged writes. ' +
      'Once the member belongs to its cluster, pass "bootstrap: false" and no "join".',
  );
}

/** Checks `members` against the other options, which have passed their own rules. */
export function checkMembers(
  caller: string,
  options: NetworkOptions & Pick<StartRaftNodeOptions, 'id' | 'members' | 'join'>,
): void {
  const invalidMembers = (rule: string): TypeError => new TypeError(`${caller}: "members" ${rule}`);
  const { id, members, join = false, listen } = options;
  const entries = Object.entries(members);
  for (const [name, address] of entries) {
    checkArgument(caller, 'an id in members', name, NAME);
    checkArgument(caller, `members.${name}`, address, ADDRESS);
    checkPlaintext(caller, options, address);
  }
  if (listen !== undefined) checkPlaintext(caller, options, listen);
  if (!Object.hasOwn(members, id)) throw invalidMembers(`must include the id "${id}"`);
  if (new Set(Object.values(members)).size < entries.length) {
    throw invalidMembers('must have a different address for each member');
  }
  if (join && entries.length === 1) throw invalidMembers('must name a member to join');
  if (!join && entries.length > RAFT_LIMITS.votersMax) {
    throw invalidMembers(`may name at most ${RAFT_LIMITS.votersMax} voters`);
  }
}
