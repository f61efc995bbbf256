/** Calls from the API server to webhooks and Services (layer 5). */
export { WebhookClient, type WebhookCall } from './client';
export { WebhookError } from './response';
export { parseServiceAddresses, type Endpoint } from './service-addresses';
export { ServiceResolver, serviceHostName, type ServiceReference } from './service-resolver';
export { decodeCaBundle } from './target';
