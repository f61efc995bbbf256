/** Injects latency, write failures and power cuts into a simulated member's engines. */
import { hasCode } from '../../base/error';
import type { Random } from '../../base/ports/random';
import type { MemoryEngineOptions } from '../../store/engine';
import type { StateStore } from '../../store/state';
import type { ObservedMember } from './observers/observed-member';

/** What fault injection needs from the cluster. */
export interface EngineSurroundings {
  /** The engine's member; undefined until that has been created. */
  readonly member: () => ObservedMember | undefined;
  readonly nowMs: () => number;
  readonly random: Random;
  /** Cuts the power of all members, just before an engine write. */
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
      if (isOfSnapshot && member.sinkDelayMs > 0) {
        const { sinkDelayMs } = member;
        member.sinkDelayMs = 0;
        return new Promise((resolve) => void process.schedule(sinkDelayMs, resolve));
      }
      if (member.engineLatencyMaxMs === 0) return undefined;
      const ms = around.random.unit() * member.engineLatencyMaxMs;
      const { disk } = member;
      disk.busyUntilMs = Math.max(disk.busyUntilMs, around.nowMs() + ms);
      return new Promise((resolve) => void process.schedule(ms, resolve));
    },
  };
}

/** Flushes, ignoring STORE_CORRUPT: the operation that found the damage stops the member (S7). */
export function flushUnlessDamaged(state: StateStore): void {
  state.flush().catch((error: unknown) => {
    if (!hasCode(error, 'STORE_CORRUPT')) throw error;
  });
}

function noSpace(location: string): Error {
  return Object.assign(new Error(`ENOSPC: ${location}`), { code: 'ENOSPC' });
}
