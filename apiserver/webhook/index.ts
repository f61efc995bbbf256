/** Calls from the API server to webhooks and Services (layer 5). */
export { WebhookClient } from './client';
export { podEndpoint, runsProcess, type ProcessPods } from './process-pods';
export { goJsonType, WebhookError } from './response';
export { parseServiceAddresses, type Endpoint } from './service-addresses';
export {
  NoProcessError,
  ServiceResolver,
  serviceHostName,
  type ServiceReference,
} from './service-resolver';
export { LOAD_BALANCER_NETWORK, SIMULATED_LABEL } from './simulated-addresses';
export type { SlowCalls } from './slow-calls';
export { decodeCaBundle, serviceReferenceOf, urlTarget, type Target } from './target';
