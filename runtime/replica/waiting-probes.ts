/**
 * Answers liveness probes during a first start, which may wait for other machines. Founders that
 * their probes restart in turn might never all run at once.
 */
import { servePage, type WebHandler } from '../../base/node';
import { MetricsPorts, type MetricsPortsOptions } from './metrics-ports';
import { startingPage } from './slow-start';

/** For the ports of clients. It takes no gRPC connection, so that clients try another member. */
export const WAITING_WEB: WebHandler = {
  onRequest: (request, response) => {
    response.setHeader('connection', 'close');
    servePage((path, query) => Promise.resolve(startingPage(path, query)), request, response);
  },
};

/** Keeps the ports for metrics open while `wait` runs. Throws if they cannot be opened. */
export async function withMetricsPorts<T>(
  options: MetricsPortsOptions,
  wait: () => Promise<T>,
): Promise<T> {
  const ports = new MetricsPorts(options);
  try {
    await ports.listen();
    return await wait();
  } finally {
    await ports.close();
  }
}
