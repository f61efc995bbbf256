/** Opens a replica's state, or rebuilds it from a peer if it is corrupt (S7). */
import { hasCode } from '../../../base/error';
import { nullLogger } from '../../../base/ports/logger';
import { OverlayEngineSet, type KvEngine } from '../../engine';
import { openCurrentLayout } from '../../legacy';
import { corrupt, META_KEYS } from '../../mvcc';
import { tuningWith, type StoreTuning } from '../../tuning';
import type { Parts } from '../parts';
import type { MemberRecords } from '../records/member-records';
import { QUOTA_BYTES, type ReplicaOptions } from '../replica-options';
import { ReplicaState } from '../replica-state';
import { hasPeers, isRebuildable, logOf, rebuildState } from './state-rebuild';
import { countStart, forgetStarts } from './unproven-starts';

type StateOptions = ReplicaOptions & { readonly records: MemberRecords };

/** A state that may be used. */
export interface OpenedReplicaState {
  readonly state: ReplicaState;
  /**
   * Whether it includes everything that clients may have seen before a rebuild (R85). Until then
   * its reads could go back in time.
   */
  readonly mayServe: () => boolean;
}

/** Opens or rebuilds the state. The caller sets `opened.parts` later, for the callbacks. */
export async function openReplicaState(
  given: StateOptions,
  opened: { readonly parts?: Parts },
): Promise<OpenedReplicaState> {
  const options = { ...given, engines: withOverlay(given, (error) => opened.parts?.fail(error)) };
  const { config, engines, random, faults, records, logger = nullLogger } = options;
  const open = (engine: KvEngine, isRebuilt = false): Promise<ReplicaState> =>
    ReplicaState.open({
      engines,
      engine,
      store: {
        clusterId: config.clusterId,
        clock: options.clock,
        retainsHistory: (config.undeleteKeptMs ?? 0) > 0,
        initialMembers: config.isJoining === true ? [] : config.peers,
        tuning: withCacheBudget(config),
        ...(faults !== undefined && { faults }),
        onApplied: (outcome) => opened.parts?.applier.visible(outcome),
        wantsPrevious: (key) => opened.parts?.assembled.wantsPrevious(key) ?? false,
      },
      memberId: config.memberId,
      votesOnceCaughtUp: config.votesOnceCaughtUp,
      isRebuilt,
      random: random.fork('snapshots'),
      logger,
      onDamage: (error) => opened.parts?.fail(error),
    });
  // A single member has no peer to rebuild from, so crashes are not counted.
  const isSuspect = hasPeers(config) && (await countStart(records));
  try {
    if (isSuspect) logger.warn('checking the whole state after repeated crashes at startup');
    const engine = await openEngine(options, isSuspect);
    // Checked first, because opening records `config.peers` as the founding members.
    const hasFounders = engine.getSync(META_KEYS.schema) !== undefined;
    if (!hasFounders) await checkReplay(options, engine, hasFounders);
    const state = await open(engine);
    if (hasFounders && state.current.applied().index === 0)
      await checkReplay(options, engine, hasFounders);
    if (isSuspect) {
      options.onStartStep?.('checking all records');
      await state.current.checks.scrub(() => Promise.resolve());
      await forgetStarts(records);
    }
    return { state, mayServe: () => true };
  } catch (error) {
    try {
      if (!isRebuildable(error, config)) throw error;
      options.onStartStep?.('rebuilding the state');
      const { engine, log } = await rebuildState(options, error, records);
      await forgetStarts(records);
      const state = await open(engine, true);
      const mayServe = (): boolean => {
        const { index, term } = state.current.applied();
        // Once a later term is applied, the log's missing entries were never committed or seen.
        return index >= log.lastIndex || term > log.lastTerm;
      };
      return { state, mayServe };
    } catch (final) {
      await engines.close();
      throw final;
    }
  }
}

function withCacheBudget({ tuning: given, memory }: StateOptions['config']): StoreTuning {
  const tuning = tuningWith(given);
  const bytes = Math.min(tuning.recordCache.bytes, memory?.cacheBytes ?? Infinity);
  return { ...tuning, recordCache: { ...tuning.recordCache, bytes } };
}

/** Converts a state of an earlier release first (S60). */
function openEngine(options: StateOptions, isSuspect: boolean): Promise<KvEngine> {
  const { config, engines, records } = options;
  return openCurrentLayout(engines, {
    ...options,
    clusterId: config.clusterId,
    tuning: tuningWith(config.tuning),
    indexBytes: config.memory?.indexBytes,
    quotaBytes: config.quotaBytes ?? QUOTA_BYTES,
    keepsOldFormat: config.keepsOldFormat,
    open: { isSuspect, isOnlyCopy: !hasPeers(config) },
    onBegin: () => options.onStartStep?.('converting the state'),
    // A conversion that is cut, or lacks space, is no sign of corruption.
    onRead: () => forgetStarts(records),
  });
}

function withOverlay(
  { engines, clock, faults, config }: ReplicaOptions,
  onFailure: (error: unknown) => void,
): OverlayEngineSet {
  const limits = tuningWith(config.tuning).overlay;
  return new OverlayEngineSet(engines, { clock, limits, faults, onFailure });
}

/**
 * Throws unless replaying the log restores a state that has applied nothing. The log does not name
 * the founding members, and after a membership change `config.peers` may list the current ones.
 */
async function checkReplay(
  options: ReplicaOptions,
  { location }: KvEngine,
  hasFounders: boolean,
): Promise<void> {
  const log = await logOf(options).catch((error: unknown) => {
    // Opening the log gets past a hole, or says what is lost.
    const isLeftToOpen = hasFounders || !hasPeers(options.config);
    if (isLeftToOpen && hasCode(error, 'RAFT_LOG_DAMAGED')) return undefined;
    throw error;
  });
  if (log === undefined || !hasPeers(options.config)) return;
  if (log.firstIndex > 1) {
    throw corrupt(location, `it is empty, but the log begins at index ${log.firstIndex}`);
  }
  if (log.hasConfChange && !hasFounders) {
    throw corrupt(location, 'it is empty, and the members have changed since the log began');
  }
}
