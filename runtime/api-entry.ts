/**
 * The API server as a library, with defaults, and the parts to replace them.
 * @module keelson
 */
export * from '../apiserver';
// These two take the place of the functions in `apiserver`, which have no defaults.
export {
  createApiServer,
  standardPlugins,
  type ListeningApiServer,
} from './library/api/create-api-server';
export type { AdmissionOptions } from './apiserver/admission-file';
export type { Endpoint, EndpointOptions } from './library/api/listen';
export { openMemoryStore, type InMemoryStore } from './library/api/open-memory-store';
export type { ApiServerOptions, CreateApiServerOptions } from './library/api/options';

export type { AdmissionAttributes, AdmissionParts, AdmissionPlugin } from '../apiserver/admission';
export {
  allowAllAuthorizer,
  mastersAuthorizer,
  rbacAuthorizer,
  ServiceAccountAuthenticator,
  ServiceAccountTokens,
  StaticTokenAuthenticator,
  unionAuthorizer,
  X509Authenticator,
  type Authenticator,
  type Authorizer,
  type UserInfo,
} from '../apiserver/auth';
export { forbidden } from '../apiserver/machinery/status';
export { NodeHttpsClient } from '../base/node/network/https-client';
