/** Opens the state of a replica, or has it built anew if it is damaged (S7). */
import { nullLogger } from '../../../base/ports/logger';
import type { KvEngine } from '../../engine';
import { corrupt } from '../../mvcc';
import type { Parts } from '../join-parts';
import type { ReplicaOptions } from '../replica-options';
import { ReplicaState } from '../replica-state';
import { isRebuildable, logOf, rebuildState } from './state-rebuild';
import { countStart, forgetStarts } from './unproven-starts';

/** How long others are asked for a state in place of one that is only in doubt. */
const DOUBT_PATIENCE_MS = 30_000;

/** A state that may be used. */
export interface OpenedReplicaState {
  readonly state: ReplicaState;
  /** Whether it has all that clients may have seen before it was built anew (R85). */
  readonly mayServe: () => boolean;
}

/** Opens it; `opened` gets the parts that are told of what is applied. */
export async function openReplicaState(
  options: ReplicaOptions,
  opened: { readonly parts?: Parts },
): Promise<OpenedReplicaState> {
  const { config, engines, random, faults, disk, logger = nullLogger } = options;
  const open = (engine: KvEngine): Promise<ReplicaState> =>
    ReplicaState.open({
      home: engines,
      engine,
      store: {
        clusterId: config.clusterId,
        initialMembers: config.isJoining === true ? [] : config.peers,
        ...(config.flushEntries !== undefined && { flushEntries: config.flushEntries }),
        ...(faults !== undefined && { faults }),
        onApplied: (outcome) => opened.parts?.applier.visible(outcome),
      },
      random: random.fork('snapshots'),
      onDamage: (error) => opened.parts?.upkeep.damaged(error),
    });
  // Alone there is nobody to take another state from, whatever is found.
  const trust = config.peers.length > 1 ? await countStart(disk) : 'open';
  try {
    if (trust === 'replace')
      throw corrupt(engines.location, 'the process crashed while reading it');
    const engine = await engines.open();
    const state = await open(engine);
    if (state.applied().index === 0) await checkEmpty(options, engine);
    if (trust === 'checkFirst') {
      logger.warn('checking the whole state after repeated crashes at startup');
      await state.upkeep.scrub(() => Promise.resolve());
      await forgetStarts(disk);
    }
    return { state, mayServe: () => true };
  } catch (error) {
    try {
      if (!isRebuildable(error, config)) throw error;
      const patienceMs = trust === 'replace' ? DOUBT_PATIENCE_MS : Infinity;
      const { engine, log } = await rebuildState(options, error, patienceMs);
      await forgetStarts(disk);
      const state = await open(engine);
      const mayServe = (): boolean => {
        const { index, term } = state.applied();
        // Entries that it lacks before one of a later term were never committed: nobody saw them.
        return index >= log.lastIndex || term > log.lastTerm;
      };
      return { state, mayServe };
    } catch (final) {
      await engines.close();
      throw final;
    }
  }
}

/** A state that lost everything looks like a new one; the log knows better. */
async function checkEmpty(options: ReplicaOptions, { location }: KvEngine): Promise<void> {
  const log = await logOf(options);
  if (log === undefined || log.firstIndex === 1 || options.config.peers.length === 1) return;
  throw corrupt(location, `it is empty, but the log begins at index ${log.firstIndex}`);
}
