/** Custom resources as resources like all others. */
export { ConversionWebhooks } from './conversion-webhooks';
export { CustomVersions } from './custom-versions';
export { customResources } from './definitions';
