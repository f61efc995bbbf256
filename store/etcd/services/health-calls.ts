/** The service `Health`, as load balancers and probes ask any gRPC server. */
import { GrpcError, onServerStream, onUnary, type Call, type Implementation } from '../grpc';
import { Health, SERVING_STATUSES, type Of } from '../proto';

type Answer = Of<typeof Health.check.response>;

/** A member that answers serves; which of its services is asked for makes no difference. */
export function healthCalls(): readonly Implementation[] {
  return [
    onUnary(Health.check, ({ service }) => {
      if (service !== '') return Promise.reject(new GrpcError('notFound', 'unknown service'));
      return Promise.resolve({ status: SERVING_STATUSES.SERVING });
    }),
    onServerStream(Health.watch, ({ service }, call) => watch(service, call)),
  ];
}

/** The first status is the last one: a member that does not serve has no stream. */
async function* watch(service: string, { signal }: Call<Answer>): AsyncGenerator<Answer> {
  const { SERVING, SERVICE_UNKNOWN } = SERVING_STATUSES;
  yield { status: service === '' ? SERVING : SERVICE_UNKNOWN };
  await new Promise<void>((resolve) => {
    if (signal.aborted) resolve();
    signal.addEventListener('abort', () => resolve(), { once: true });
  });
}
