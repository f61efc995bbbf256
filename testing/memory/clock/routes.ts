/** The clock routes under `/keelson/v1/`. Only an in-memory server has them. */
import type { ControlRoute } from '../../../apiserver/control';
import { ConfigField } from '../../../apiserver/machinery/config-field';
import { badRequest, quoted } from '../../../apiserver/machinery/status';
import { parseDurationMs } from '../../../base/encoding/go-duration';
import type { Operations } from '../operations';
import { advance } from './advance';
import type { ClusterClock } from './cluster-clock';

/** The response of both routes. */
export interface ClockReading {
  /** The cluster's time, in RFC 3339 with milliseconds. */
  readonly now: string;
  /** Cluster time minus real time. */
  readonly leadMs: number;
}

const DAY_MS = 24 * 3_600_000;
const LEAD_YEARS_MAX = 100;

/** The routes over one server's clock. */
export function clockRoutes(clock: ClusterClock, operations: Operations): readonly ControlRoute[] {
  const read = (): ClockReading => {
    const { wallMs, leadMs } = clock.position;
    return { now: new Date(wallMs).toISOString(), leadMs };
  };
  return [
    { method: 'GET', path: 'clock', handle: read },
    {
      method: 'POST',
      path: 'clock/advance',
      handle: ({ body, signal }) => {
        const ms = durationMs(new ConfigField('', body).fields('duration').duration.text());
        return operations.runInterruptibly(signal, async (parts) => {
          if (clock.position.leadMs + ms > LEAD_YEARS_MAX * 365 * DAY_MS) {
            throw badRequest(`the clock can be at most ${LEAD_YEARS_MAX} years ahead`);
          }
          await advance({ ...parts, clock }, ms);
          return read();
        });
      },
    },
  ];
}

function durationMs(text: string): number {
  const ms = parseDurationMs(text);
  if (ms !== undefined) return ms;
  throw badRequest(
    `invalid duration ${quoted(text)}: use a form such as 90s, 10m, 1h30m or 7d. ` +
      'The clock only moves forward.',
  );
}
