import { once } from 'node:events';
import t from 'tap';
import { MetricsRegistry } from '../../../base/metrics';
import { ConnectionLimit, RealClock } from '../../../base/node';
import { nullLogger } from '../../../base/ports/logger';
import { echo, startServer } from '../../test-support/test-server';
import { get1, open2, session2 } from '../../test-support/tls-client';

t.test("beyond the clients' descriptors, only health checks are served", async (t) => {
  // Every descriptor that is still free is above the clients' share of this limit.
  const options = { clock: new RealClock(), logger: nullLogger, openFilesLimit: 24 };
  const connections = new ConnectionLimit(options);
  const metrics = new MetricsRegistry();
  connections.countIn(metrics);
  const target = await startServer(t, echo, {}, { connections });
  for (const [path, status] of [
    ['/readyz?verbose', 200],
    ['/api/v1/pods', 429],
  ] as const) {
    t.match(await get1(target, { path }), { status, headers: { connection: 'close' } });
    const session = await session2(target);
    const closed = once(session, 'close');
    const { stream, headers } = await open2(session, path);
    t.match(headers, { ':status': status, ...(status === 429 && { 'retry-after': '1' }) });
    stream.resume();
    await closed;
  }
  t.match(metrics.expose(), /^keelson_connections_refused_total 2$/m);
});
