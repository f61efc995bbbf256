/** An in-process server with its controllers, on time that only the test advances. */
import { RealClock } from '../../base/node';
import type { Cancel } from '../../base/ports/clock';
import { nullLogger, type Logger } from '../../base/ports/logger';
import { ManualClock } from '../../base/test-support/manual-clock';
import { steppingClock } from '../../base/test-support/still-clock';
import type { ApiServerOptions } from '../api-server';
import { Client, CONTROLLER_NAMES, EVENTS, type Event, type Ref } from '../controllers';
import { Loopback } from '../loopback';
import type { Workloads } from '../workloads';
import { allPlugins } from './guarded-api';
import { startTestApi, type TestApi } from './test-api';

/** Workloads that are on, but run nothing. */
export const EMPTY_WORKLOADS: Workloads = {
  controllers: () => new Map(),
  routes: () => [],
  findings: () => Promise.resolve([]),
  podLogs: () => () => Promise.resolve(undefined),
};

/** A started server. */
export interface ControlledApi {
  readonly api: TestApi;
  /** An ordinary user with all permissions. */
  readonly client: Client;
  readonly clock: ManualClock;
  /** What the server has logged as a warning, and each failed reconcile. */
  readonly warnings: string[];
  /** Resolves when the controllers have done everything that does not wait for a timer. */
  readonly idle: () => Promise<void>;
  /** Fires the timers that fall due, in order, and waits for the controllers after each. */
  readonly advance: (ms: number) => Promise<void>;
  /** The Events of an object, oldest first. */
  readonly events: (object: Ref) => Promise<Event[]>;
}

/** A manual clock on which `after(0)` is a turn of the event loop, as on a real one. */
export class YieldingClock extends ManualClock {
  readonly #real = new RealClock();

  override after(ms: number, run: () => void): Cancel {
    return ms <= 0 ? this.#real.after(0, run) : super.after(ms, run);
  }
}

/** Starts a server, which is closed at the end of the test, and waits until it is idle. */
export async function startControlledApi(
  t: Parameters<typeof startTestApi>[0],
  options: Partial<ApiServerOptions> = {},
): Promise<ControlledApi> {
  const clock = new YieldingClock();
  const warnings: string[] = [];
  const warn: Logger['warn'] = (message, fields) =>
    warnings.push(`${message} ${JSON.stringify(fields)}`);
  const logger: Logger = {
    ...nullLogger,
    warn,
    debug: (message, fields) => message.startsWith('reconcile failed') && warn(message, fields),
  };
  const api = await startTestApi(t, {
    clock,
    sliceClock: steppingClock(),
    logger,
    controllers: CONTROLLER_NAMES,
    leadership: { run: (signal, lead) => lead(signal) },
    admissionPlugins: allPlugins,
    ...options,
  });
  const idle = (): Promise<void> => api.server.idle();
  const client = clientOf(api);
  await idle();
  return {
    api,
    client,
    clock,
    warnings,
    idle,
    advance: async (ms) => {
      const endMs = clock.monotonicMs() + ms;
      await idle();
      while (clock.monotonicMs() < endMs) {
        clock.advance(Math.min(clock.nextDueMs, endMs) - clock.monotonicMs());
        await idle();
      }
    },
    events: ({ metadata: { namespace = 'default', name = '', uid } }) => {
      const fieldSelector =
        uid === undefined ? `involvedObject.name=${name}` : `involvedObject.uid=${uid}`;
      return client.list(EVENTS, { namespace, fieldSelector });
    },
  };
}

/** A typed client. The server does not know this loopback, so it counts as any other client. */
export function clientOf(api: TestApi): Client {
  const loopback = new Loopback();
  loopback.connect(api.server.handle);
  const { signal } = new AbortController();
  return new Client((request) => loopback.send({ ...request, controller: 'test', signal }));
}
