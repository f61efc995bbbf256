/** API aggregation: APIServices whose group version is served by another server (layer 8). */
export { Aggregator } from './aggregator';
export type { FrontProxy } from './backend-client';
export { podProxy } from './pod-proxy';
