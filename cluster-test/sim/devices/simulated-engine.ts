/** How the engines of a simulated member behave: slow, failing, or the last thing that happens. */
import { hasCode } from '../../../base/error';
import type { Random } from '../../../base/ports/random';
import type { MemoryEngineOptions } from '../../../store/engine';
import type { StateStore } from '../../../store/state';
import type { ObservedMember } from '../observers/observed-member';

/** What an engine needs to know of its surroundings. */
export interface EngineSurroundings {
  /** The member that it belongs to; not before that is made. */
  readonly member: () => ObservedMember | undefined;
  readonly nowMs: () => number;
  readonly random: Random;
  /** The power of all fails before this write. */
  readonly onPowerCut: (member: ObservedMember) => void;
}

/** Options of all engines of the member `name`. */
export function engineOptions(name: string, around: EngineSurroundings): MemoryEngineOptions {
  return {
    location: name,
    gate: ({ location }) => {
      const member = around.member();
      const process = member?.process;
      if (member === undefined || process === undefined) return undefined;
      if (member.crashInEngineWrites > 0 && --member.crashInEngineWrites === 0) {
        around.onPowerCut(member);
      }
      if (!process.isAlive) return new Promise(() => undefined);
      const isOfSnapshot = location !== member.engines.current.location;
      if (isOfSnapshot && member.sinkFailures > 0) {
        member.sinkFailures -= 1;
        return Promise.reject(noSpace(location));
      }
      if (member.engineLatencyMaxMs === 0) return undefined;
      const ms = around.random.unit() * member.engineLatencyMaxMs;
      const { disk } = member;
      disk.busyUntilMs = Math.max(disk.busyUntilMs, around.nowMs() + ms);
      return new Promise((resolve) => void process.schedule(ms, resolve));
    },
  };
}

/** After damage a state takes no more work: whoever met the damage ends the member (S7). */
export function flushUnlessDamaged(state: StateStore): void {
  state.flush().catch((error: unknown) => {
    if (!hasCode(error, 'STORE_CORRUPT')) throw error;
  });
}

function noSpace(location: string): Error {
  return Object.assign(new Error(`ENOSPC: ${location}`), { code: 'ENOSPC' });
}
