/** What fills a running store or a backup: the data of `keelson du`. */
import { prefixRangeEnd } from '../../base/encoding/bytes';
import { hasCode } from '../../base/error';
import { RealClock } from '../../base/node';
import type { Clock } from '../../base/ports/clock';
import { hasAlarm } from '../../store/alarm';
import type { OnProgress } from '../../backup/file/progress';
import { isStoreError, storeError } from '../../store/errors';
import type { KeyRange, Revision } from '../../store/kv';
import type { MemberStatus } from '../../store/member-status';
import { sizeOf, type SizesPage, type VersionSize } from '../../store/version-size';
import { askEndpoint, askMembers, Questions } from '../../store/wire';
import type { StoreAccess } from '../../setup/connect/store-access';
import type { BackupVersions } from '../../backup/read/backup-versions';
import { withListedName } from '../../setup/connect/named-status';
import { rejectDenied } from '../status';
import { mergeChunks, type Chunks } from './merge-chunks';
import { tally, type UsageQuery, type UsageSummary } from './tally';

/** The output of `keelson du --json`. */
export interface UsageReport extends UsageSummary {
  /** No later change counts. History that is compacted during the scan may be missing. */
  readonly revision: number;
  readonly compactRevision: number;
  /** The member that was read; absent for a backup. `diskBytes` is its `databaseBytes`. */
  readonly member?: {
    readonly name: string;
    readonly diskBytes: number;
    readonly hasLeader: boolean;
    readonly isFull: boolean;
  };
}

interface ScanOptions extends UsageQuery {
  readonly signal?: AbortSignal | undefined;
  readonly onProgress?: OnProgress;
}

const STATUS_TIMEOUT_MS = 3_000;
const PAGE_TIMEOUT_MS = 30_000;
const SCANS_MAX = 3;
const OVERTAKEN =
  `A compaction overtook each of ${SCANS_MAX} scans. Measure a prefix, or save a snapshot and ` +
  'pass it to keelson du --backup';

/** Scans the most current member that responds, and the next one if that fails. */
export async function storeUsage(
  access: Pick<StoreAccess, 'network' | 'endpoints'>,
  options: ScanOptions = {},
  clock: Clock = new RealClock(),
): Promise<UsageReport> {
  for (let scan = 0; scan < SCANS_MAX; scan++) {
    try {
      return await scanCurrentRevision(access, options, clock);
    } catch (error) {
      if (!hasCode(error, 'STORE_COMPACTED')) throw error;
    }
  }
  throw storeError('STORE_COMPACTED', OVERTAKEN);
}

async function scanCurrentRevision(
  { network, endpoints }: Pick<StoreAccess, 'network' | 'endpoints'>,
  options: ScanOptions,
  clock: Clock,
): Promise<UsageReport> {
  const responses = await Promise.all(
    endpoints.map((address) => askEndpoint({ network, clock }, address, STATUS_TIMEOUT_MS)),
  );
  const members = responses.filter((each) => each.reachable);
  if (members.length === 0) rejectDenied(responses);
  const problems = responses.flatMap((it) => (it.reachable ? [] : `${it.address}: ${it.reason}`));
  members.sort((a, b) => b.status.appliedIndex - a.status.appliedIndex);
  for (const { address, status } of members) {
    const named = await withListedName(status, () =>
      askMembers({ network, clock }, address, STATUS_TIMEOUT_MS),
    );
    const questions = new Questions({
      network,
      clock,
      address,
      silenceMs: PAGE_TIMEOUT_MS,
      subject: 'reading',
    });
    try {
      return await scanMember(questions, named, options);
    } catch (error) {
      if (!isStoreError(error) || ['STORE_AUTH_REFUSED', 'STORE_COMPACTED'].includes(error.code)) {
        throw error;
      }
      problems.push(error.message);
    } finally {
      questions.close('done');
    }
  }
  throw storeError('STORE_UNREACHABLE', `No member reported its usage (${problems.join('; ')})`);
}

/** Scans a backup. */
export async function backupUsage(backup: BackupVersions, query: UsageQuery): Promise<UsageReport> {
  const { revision, compactRevision } = backup;
  async function* sizes(part: 'current' | 'history'): Chunks<VersionSize> {
    for await (const chunk of backup.versions(part, rangeOf(query))) yield chunk.map(sizeOf);
  }
  const summary = await tally(mergeChunks([sizes('current'), sizes('history')]), query, revision);
  return { revision, compactRevision, ...summary };
}

/**
 * The current versions and the history have a cursor each. With one for both, every page would skip
 * LevelDB's tombstones in the sparser of them again.
 */
async function scanMember(
  questions: Questions,
  { name, revision, databaseBytes, leaderId, alarms }: MemberStatus,
  options: ScanOptions,
): Promise<UsageReport> {
  const { start, end } = rangeOf(options);
  let compactRevision = 0;
  let bytes = 0;
  async function* sizes(isHistory: boolean): Chunks<VersionSize> {
    for (let next: SizesPage['next'] = { start, startRevision: 0 }; next !== undefined;) {
      options.signal?.throwIfAborted();
      const page: SizesPage = await questions.ask(
        {
          kind: 'sizes',
          isHistory,
          range: { start: next.start, end },
          startRevision: next.startRevision,
          revision: revision as Revision,
        },
        'sizes',
      );
      ({ next, compactRevision } = page);
      for (const { key, valueBytes } of page.versions) bytes += key.length + valueBytes;
      options.onProgress?.('scanning', bytes);
      if (page.versions.length > 0) yield page.versions;
    }
  }
  const isFull = hasAlarm(alarms, 'noSpace');
  // Only under the alarm does a compaction also drop what the current revision has superseded.
  const target = revision + Number(isFull);
  const summary = await tally(mergeChunks([sizes(false), sizes(true)]), options, target);
  const member = { name, diskBytes: databaseBytes, hasLeader: leaderId !== undefined, isFull };
  return { revision, compactRevision, member, ...summary };
}

function rangeOf({ prefix = '' }: UsageQuery): KeyRange {
  return { start: Buffer.from(prefix), end: prefixRangeEnd(Buffer.from(prefix)) };
}
