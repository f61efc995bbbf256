/** The API over HTTP (layer 7): pipeline, router, handlers, and the server with its sockets. */
export type { AuditLog } from './filters/audit-stage';
export { aggregatedContentType, DiscoveryEndpoint, type Registration } from './discovery';
export { flagzEndpoint, statuszEndpoint } from './endpoints/debug-pages';
export { isProbe, type HealthCheck } from './endpoints/health';
export { apiMetrics, type ApiMetrics } from './filters/metrics';
export {
  discoveryEndpoint,
  healthEndpoint,
  metricsEndpoint,
  openapiEndpoint,
  rootEndpoint,
  versionEndpoint,
} from './endpoints/endpoints';
export { OpenapiEndpoint, type CustomOpenapiDocument } from './endpoints/openapi-endpoint';
export { openapiV2Endpoint } from './endpoints/openapi-v2-endpoint';
export { openidEndpoint } from './endpoints/openid-endpoint';
export { declareBuildInfo } from './endpoints/version';
export { OpenWatches } from './filters/open-watches';
export { pipeline, type PipelineParts } from './pipeline';
export type {
  Handler,
  Interceptor,
  OpenContext,
  RequestContext,
  ResourceRequestContext,
  WatchTap,
} from './request-context';
export {
  carriesCredentials,
  CONTROL_PREFIX,
  isControlPath,
  isLongRunning,
  requestInfoOf,
} from './request-info';
export { Router, type NonResourceEndpoint, type RoutedResource } from './router';
export { admitConnect } from './handlers/admit-connect';
export type { HandlerParts, PodLogRequest, PodLogSource, ServedResource } from './served-resource';
export { ApiHttpServer, type ApiHttpServerOptions, type ListenOptions } from './server/server';
export { DEFAULT_PRINTER } from './encoding/default-printer';
export { wholeIfShort } from './filters/compress';
export { observedBody } from './filters/observed-body';
export { fieldManagerOf } from './encoding/write-options';
export { textResponse } from './encoding/respond';
export type {
  ClientStreams,
  EnteredContainer,
  PodAccess,
  TerminalSize,
} from './streams/pod-access';
