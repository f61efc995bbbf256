/** `cluster.link()`, and the test's handle to a link. */
import {
  BOOLEAN,
  checkArgument,
  checkFields,
  oneOf,
  rejectExtra,
  type Rule,
} from '../../../base/arguments/check-fields';
import type { StoreCluster } from '../cluster';
import type { LinkChange, LinkInfo } from '../links/client-link';
import type { Link, LinkDirection } from '../links/link';
import type { Session } from './session';

/** A certificate's common name has at most 64 bytes. */
const NAME: Rule = {
  expected: 'up to 64 letters, digits and characters of ".-_:@"',
  accepts: (value) => typeof value === 'string' && /^[\w.:@-]{1,64}$/.test(value),
  problem: (value) =>
    /^(replica|apiserver)-\d+$/.test(String(value)) ? 'Members have such names.' : undefined,
};

const DIRECTION = oneOf('both', 'requests', 'responses');

/** A day, well within what Node's timers take. */
const DELAY_MS_MAX = 86_400_000;

const DELAY: Rule = {
  expected: `a number of milliseconds from 0 to ${DELAY_MS_MAX}`,
  accepts: (value) => typeof value === 'number' && value >= 0 && value <= DELAY_MS_MAX,
};

const RATE: Rule = {
  expected: 'at least 1, or Infinity',
  accepts: (value) => typeof value === 'number' && value >= 1,
};

/** Implements `link`. */
export function linkCalls(session: Session): Pick<StoreCluster, 'link'> {
  return {
    link: async (given = {}) => {
      session.checkRunning('link');
      const options = checkFields('link', given, { name: NAME, tls: BOOLEAN });
      return linkOf(session, await session.thread.call('openLink', options));
    },
  };
}

function linkOf(session: Session, info: LinkInfo): Link {
  const { name } = info;
  let closing: Promise<void> | undefined;
  const change = (wanted: LinkChange): Promise<void> => {
    const method = `link.${wanted.kind}`;
    session.checkRunning(method);
    if (closing !== undefined) throw new Error(`${method}() was called after close() of ${name}`);
    return session.thread.call('changeLink', name, wanted);
  };
  const close = async (): Promise<void> => {
    if (!session.isStopped) await (closing ??= session.thread.call('closeLink', name));
  };
  const whole =
    (kind: 'reset' | 'heal') =>
    async (...extra: unknown[]) => {
      rejectExtra(`link.${kind}`, extra, 'It applies to both directions.');
      await change({ kind });
    };
  return {
    ...info,
    cut: async (direction) => change({ kind: 'cut', direction: checked('cut', direction) }),
    delay: async (ms, direction) => {
      checkArgument('link.delay', 'ms', ms, DELAY);
      await change({ kind: 'delay', direction: checked('delay', direction), delayMs: ms });
    },
    throttle: async (bytesPerSecond, direction) => {
      checkArgument('link.throttle', 'bytesPerSecond', bytesPerSecond, RATE);
      await change({ kind: 'throttle', direction: checked('throttle', direction), bytesPerSecond });
    },
    reset: whole('reset'),
    heal: whole('heal'),
    close,
    [Symbol.asyncDispose]: close,
  };
}

function checked(method: string, direction: LinkDirection = 'both'): LinkDirection {
  checkArgument(`link.${method}`, 'direction', direction, DIRECTION);
  return direction;
}
