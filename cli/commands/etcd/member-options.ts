/** Translates etcd's settings into the options of a member, with etcd's checks. */
import { parseDurationNanos } from '../../../base/encoding/go-duration';
import { CommandError } from '../../../base/failure';
import { RAFT_DEFAULTS, type RaftSettings } from '../../../raft';
import type { EtcdMemberOptions } from '../../../runtime/etcd/member/start-member';
import type { LogOptions, DataOptions } from '../../../setup/settings/options';
import { historyOf } from '../../../setup/settings/history';
import type { RequestLimits } from '../../../store/limits';
import { requestLimitsOf } from '../../../store/replica';
import type { GoFlags } from '../../flags/go/go-flags';
import { byteSize, localPath } from '../../flags/parsers';
import { loginOf } from './auth-options';
import { backupsOf } from './backup-options';
import { corsWarnings } from './cors';
import { portsOf } from './port-options';
import type { GivenSettings } from './sources';
import { tlsWarnings, unusedTlsFlags } from './tls-options';
import { choiceOf, parsed, positive } from './values';

const ELECTION_TIMEOUT_MS_MAX = 50_000;
const HEARTBEATS_PER_ELECTION_MIN = 5;
const REVISIONS_KEPT_MAX = 1e15 - 1;
const WATCH_PROGRESS_MS = 600_000;
const WATCH_PROGRESS_MS_MIN = 100;

/** The options, and what the member should log about its settings. */
export interface TranslatedSettings {
  readonly options: EtcdMemberOptions;
  readonly unused: readonly string[];
  readonly warnings: readonly string[];
}

/** Throws a `CommandError` that names a rejected or invalid setting. */
export function memberOptionsOf(given: GivenSettings): TranslatedSettings {
  const { flags, isFromFile, unread, fileWarnings = [] } = given;
  const unmet = flags.unmet('rejected');
  // Discovery matters only at the first start.
  const discovery = unmet.filter((flag) => flag.startsWith('--discovery'));
  const rejected = unmet.filter((flag) => !discovery.includes(flag));
  if (rejected.length > 0) {
    throw new CommandError(
      `A member cannot honour ${rejected.join(', ')}, and ignoring that would be unsafe. ` +
        'keelson etcd --help lists the values that it accepts.',
    );
  }
  if (!isFromFile && flags.has('listen-client-urls') && !flags.has('advertise-client-urls')) {
    throw new CommandError('--listen-client-urls requires --advertise-client-urls.');
  }
  const dataDir = parsed(flags, 'data-dir', localPath);
  const ports = portsOf(flags);
  const { limits, warnings } = limitsOf(flags);
  const auth = loginOf(flags);
  // As in etcd, zero is a threshold for the first, and selects the default for the second.
  const slowThresholds = {
    applyMs: thresholdMs(flags, 'warning-apply-duration'),
    requestMs: thresholdMs(flags, 'warning-unary-request-duration') || undefined,
  };
  const options: EtcdMemberOptions = {
    bootstrap: {
      name: flags.text('name'),
      dataDir,
      initialCluster: flags.text('initial-cluster'),
      initialClusterToken: flags.text('initial-cluster-token'),
      initialAdvertisePeerUrls: flags.text('initial-advertise-peer-urls'),
      isExisting: choiceOf(flags, 'initial-cluster-state', { new: false, existing: true }),
      isForced: flags.bool('force-new-cluster'),
      discovery,
      walDir: flags.text('wal-dir'),
    },
    ports,
    joinUser: flags.text('join-user') ?? '',
    rootPassword: given.rootPassword,
    backups: backupsOf(flags),
    selfHeal: flags.bool('self-heal') === true,
    tuning: { raft: raftOf(flags), limits, login: auth.login, slowThresholds },
    ...dataOptionsOf(flags),
  };
  const unused = [...flags.unmet('ignored'), ...unusedTlsFlags(flags, ports), ...unread];
  const others = [...fileWarnings, ...tlsWarnings(flags, ports), ...surprisesOf(flags, isFromFile)];
  return { options, unused, warnings: [...warnings, ...auth.warnings, ...others] };
}

function* surprisesOf(flags: GoFlags, isFromFile: boolean): Generator<string> {
  yield* corsWarnings(flags);
  if (flags.bool('enable-v2') === true || flags.text('experimental-enable-v2v3') !== undefined) {
    yield 'keelson has no v2 API: requests to /v2 fail, so clients must use v3';
  }
  const retention = flags.text('auto-compaction-retention');
  if (isFromFile && retention !== '0' && !flags.has('auto-compaction-mode')) {
    yield 'auto-compaction-mode is not set: keelson compacts periodically, which etcd 3.5 may not have done';
  }
  if (retentionTextOf(flags) !== retention) {
    yield `in the mode revision, --auto-compaction-retention=${retention} keeps ${retentionTextOf(flags)} revisions`;
  }
}

/** Reads `--log-level`, `--debug` and `--log-format`. */
export function logOptionsOf(flags: GoFlags): LogOptions {
  const level = choiceOf(flags, 'log-level', {
    debug: 'debug',
    info: 'info',
    warn: 'warn',
    error: 'error',
    dpanic: 'error',
    panic: 'error',
    fatal: 'error',
  } as const);
  return {
    logLevel: flags.bool('debug') === true ? 'debug' : level,
    logFormat: choiceOf(flags, 'log-format', { console: 'human', json: 'json' } as const),
  };
}

function raftOf(flags: GoFlags): RaftSettings {
  const heartbeatMs = positive(flags, 'heartbeat-interval');
  const electionMs = positive(flags, 'election-timeout');
  const electionMsMin = HEARTBEATS_PER_ELECTION_MIN * heartbeatMs;
  if (electionMs < electionMsMin || electionMs > ELECTION_TIMEOUT_MS_MAX) {
    throw new CommandError(
      `--election-timeout must be from ${electionMsMin} (${HEARTBEATS_PER_ELECTION_MIN} times ` +
        `--heartbeat-interval) to ${ELECTION_TIMEOUT_MS_MAX}, got ${electionMs}.`,
    );
  }
  const tickMs = Math.min(RAFT_DEFAULTS.tickMs, heartbeatMs);
  const electionTimeoutTicks = Math.round(electionMs / tickMs);
  const learners = spellingOf(flags, 'max-learners');
  return {
    ...RAFT_DEFAULTS,
    tickMs,
    heartbeatTicks: Math.round(heartbeatMs / tickMs),
    electionTimeoutTicks,
    snapshotRetryTicks: Math.max(RAFT_DEFAULTS.snapshotRetryTicks, 10 * electionTimeoutTicks),
    isStrictReconfigOn: flags.bool('strict-reconfig-check') === true,
    ...(flags.has(learners) && { maxLearners: positive(flags, learners) }),
  };
}

function limitsOf(flags: GoFlags): { limits: RequestLimits; warnings: readonly string[] } {
  const wanted = {
    requestBytesMax: positive(flags, 'max-request-bytes'),
    operationsPerTxnMax: positive(flags, 'max-txn-ops'),
  };
  const limits = requestLimitsOf(wanted);
  const lowered = (flag: string, limit: keyof RequestLimits): readonly string[] =>
    limits[limit] < wanted[limit]
      ? [
          `--${flag} is lowered from ${wanted[limit]} to ${limits[limit]}, the most that keelson supports`,
        ]
      : [];
  const warnings = [
    ...lowered('max-request-bytes', 'requestBytesMax'),
    ...lowered('max-txn-ops', 'operationsPerTxnMax'),
  ];
  return { limits, warnings };
}

function dataOptionsOf(flags: GoFlags): DataOptions {
  // Zero selects the default, and a negative quota disables it.
  const quota = Number(flags.text('quota-backend-bytes'));
  const progress = flags.text(spellingOf(flags, 'watch-progress-notify-interval')) ?? '0';
  const progressMs = Math.ceil(Number(parseDurationNanos(progress)) / 1e6);
  const modes = { periodic: 'periodic', revision: 'revision' } as const;
  const retained = flags.text('retained-log-bytes');
  const options = {
    ...(retained !== undefined && { retainedLogBytes: retainedLogBytes(retained) }),
    ...(quota !== 0 && { quotaBytes: quota < 0 ? Number.MAX_SAFE_INTEGER : quota }),
    undeleteRetention: undeleteRetentionMs(flags),
    autoCompactionMode: choiceOf(flags, 'auto-compaction-mode', modes),
    autoCompactionRetention: retentionTextOf(flags),
    watchProgressNotifyInterval:
      progressMs > 0 ? Math.max(progressMs, WATCH_PROGRESS_MS_MIN) : WATCH_PROGRESS_MS,
  };
  // Fails before the data directory is created.
  historyOf(options);
  return options;
}

function retainedLogBytes(text: string): number {
  // As for etcd's own numbers, a negative one turns it off.
  if (/^-\d+$/.test(text)) return 0;
  try {
    return byteSize(0)(text);
  } catch (cause) {
    const message = `--retained-log-bytes must be a size such as 1GiB or 500MB, got "${text}".`;
    throw new CommandError(message, { cause });
  }
}

function undeleteRetentionMs(flags: GoFlags): number {
  const text = flags.text('undelete-retention') ?? '';
  const ms = Math.ceil(Number(parseDurationNanos(text)) / 1e6);
  if (ms >= 0) return ms;
  throw new CommandError(`--undelete-retention must be a time such as 1h, or 0, got "${text}".`);
}

/** In the mode `revision`, etcd takes the nanoseconds of a time as the number of revisions. */
function retentionTextOf(flags: GoFlags): string {
  const text = flags.text('auto-compaction-retention') ?? '0';
  const nanos = parseDurationNanos(text);
  if (nanos === undefined || flags.text('auto-compaction-mode') !== 'revision') return text;
  return String(Math.min(Number(nanos), REVISIONS_KEPT_MAX));
}

/** Undefined if it is not set. */
function thresholdMs(flags: GoFlags, name: string): number | undefined {
  const text = flags.text(spellingOf(flags, name));
  return text === undefined ? undefined : Math.max(0, Number(parseDurationNanos(text)) / 1e6);
}

/** A flag's name as it was given: with or without the `experimental-` that etcd 3.6 dropped. */
function spellingOf(flags: GoFlags, name: string): string {
  return flags.has(name) ? name : `experimental-${name}`;
}
