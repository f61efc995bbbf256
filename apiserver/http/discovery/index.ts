/** API discovery: the documents that list the served groups, versions and resources. */
export { aggregatedContentType, aggregatedDocument, type AggregatedVersion } from './aggregated';
export { DiscoveryEndpoint, type DiscoveryRequest } from './discovery-endpoint';
export { servedGroups, type Registration, type ServedGroup, type ServedVersion } from './groups';
export { coreVersions, groupDocument, groupList, resourceList } from './legacy';
