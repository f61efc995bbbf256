/** API discovery: the documents that list the served groups, versions and resources. */
export { aggregatedContentType } from './aggregated';
export { DiscoveryEndpoint } from './discovery-endpoint';
export { type Registration } from './groups';
