/** Connects custom resources to the generic registry. */
export { ConversionWebhooks } from './conversion-webhooks';
export { CustomVersions } from './custom-versions';
export { customResources } from './definitions';
