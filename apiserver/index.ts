/** The Kubernetes API server (layer 8), and the HTTP server that exposes it. */
export { standardPlugins, type PluginSelection } from './admission';
export {
  createApiServer,
  type ApiServer,
  type ApiServerOptions,
  type ApiServerParts,
} from './api-server';
export { selectControllers, type ControllerName } from './controllers';
export { ApiHttpServer, type ApiHttpServerOptions, type ListenOptions } from './http';
export { DEFAULT_API_SERVER_LIMITS, type ApiServerLimits } from './limits';
export type { ApiHandler, ApiRequest, ApiResponse } from './machinery/api-handler';
