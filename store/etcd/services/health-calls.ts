/** The standard gRPC `Health` service, for load balancers and probes. */
import { whenAborted } from '../../../base/async/abortable';
import { GrpcError, onServerStream, onUnary, type Call, type Implementation } from '../grpc';
import { Health, SERVING_STATUSES, type Of } from '../proto';

type Answer = Of<typeof Health.check.response>;

/** Reports SERVING whenever the member responds. Only the empty service name is known. */
export function healthCalls(): readonly Implementation[] {
  return [
    onUnary(Health.check, ({ service }) => {
      if (service !== '') return Promise.reject(new GrpcError('notFound', 'unknown service'));
      return Promise.resolve({ status: SERVING_STATUSES.SERVING });
    }),
    onServerStream(Health.watch, ({ service }, call) => watch(service, call)),
  ];
}

/** The status never changes, because a member that stops serving closes the stream. */
async function* watch(service: string, { signal }: Call<Answer>): AsyncGenerator<Answer> {
  const { SERVING, SERVICE_UNKNOWN } = SERVING_STATUSES;
  yield { status: service === '' ? SERVING : SERVICE_UNKNOWN };
  await whenAborted(signal);
}
