/** The handle's calls that inject faults by name. The table of faults is in the cluster's thread. */
import {
  checkArgument,
  checkFields,
  rejectExtra,
  STRING,
  type Rule,
} from '../../../base/arguments/check-fields';
import type { InjectOptions } from '../../faults/injection';
import type { StoreCluster } from '../cluster';
import type { Session } from './session';

const HOUR_MS = 3_600_000;
const CENTURY_MS = 100 * 365 * 24 * HOUR_MS;
const TIB = 2 ** 40;

/** The values that each option may have, whichever fault takes it. */
export const INJECT_RULES: Readonly<Record<keyof InjectOptions, Rule>> = {
  member: { ...STRING, expected: "a member's name, such as `await cluster.leader()`" },
  seed: {
    expected: 'a non-empty string or a number',
    accepts: (value) => STRING.accepts(value) || Number.isFinite(value),
  },
  ms: integerBetween(1, HOUR_MS),
  bytesPerSecond: integerBetween(1, TIB),
  offsetMs: integerBetween(-CENTURY_MS, CENTURY_MS),
  freeBytes: integerBetween(0, TIB),
};

/** Implements `inject` and `injectable`. */
export function injectCalls(session: Session): Pick<StoreCluster, 'inject' | 'injectable'> {
  const { thread, checkRunning } = session;
  return {
    inject: async (name, given = {}, ...extra: unknown[]) => {
      checkRunning('inject');
      checkArgument('inject', 'name', name, STRING);
      rejectExtra('inject', extra, 'Pass all options as one object.');
      let options = checkFields('inject', given, INJECT_RULES);
      if (name === 'kill-apiserver' && options.member === undefined) {
        // The handle's own calls must leave that server before it dies.
        const member = await thread.call('drawApiServer', options.seed);
        options = { ...options, ...(member !== undefined && { member }) };
      }
      const { id, ...injected } = await session.during(
        () => thread.call('inject', name, options),
        options.member,
      );
      let undoing: Promise<void> | undefined;
      // No fault outlasts its cluster, so a test's cleanup may undo it after stop().
      const undo = async (): Promise<void> => {
        if (!session.isStopped) await (undoing ??= session.during(() => thread.call('undo', id)));
      };
      return { ...injected, undo };
    },
    injectable: async () => {
      checkRunning('injectable');
      return thread.call('injectable');
    },
  };
}

function integerBetween(least: number, most: number): Rule {
  return {
    expected: `an integer from ${least} to ${most}`,
    accepts: (value) => Number.isInteger(value) && least <= Number(value) && Number(value) <= most,
  };
}
