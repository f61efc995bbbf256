/** Authentication and authorization (layer 6). */
export { ANONYMOUS, identify, userOf } from './authenticate';
export { NOT_MINE, type AuthenticationResult, type Authenticator } from './authenticator';
export {
  allowAllAuthorizer,
  EVERYTHING,
  heldRules,
  mastersAuthorizer,
  refusalText,
  unionAuthorizer,
} from './authorize';
export type {
  AuthorizationAttributes,
  AuthorizationDecision,
  Authorizer,
  PolicyRule,
} from './authorizer';
export { bearerToken, StaticTokenAuthenticator, type StaticToken } from './bearer';
export {
  BOOTSTRAP_CLUSTER_ROLE_BINDINGS,
  BOOTSTRAP_CLUSTER_ROLES,
  BOOTSTRAP_ROLE_BINDINGS,
  BOOTSTRAP_ROLES,
} from './default-roles';
export { describeRules, goList, missingRules } from './escalation';
export { impersonationOf } from './impersonation';
export { RbacAuthorizer } from './rbac';
export { RbacPolicy } from './rbac-policy';
export { RBAC_GROUP, rulesOf } from './rbac-rules';
export { rbacAuthorizer } from './rbac-storage';
export { changeFor, type Change } from './reconciliation';
export { builtinReviews, type Review } from './reviews';
export { ServiceAccountAuthenticator } from './service-account-authenticator';
export {
  parseServiceAccountUser,
  serviceAccountGroups,
  serviceAccountUser,
} from './service-account-name';
export {
  ServiceAccountTokens,
  type ServiceAccountTokensOptions,
  type TokenLedger,
} from './service-account-tokens';
export { API_SERVER_USER, WELL_KNOWN, type UserInfo } from './user';
export { X509Authenticator } from './x509';
export { parseTokenFile } from './token-file';
export { pemBlocks, requestedKey } from './pem';
export { hasCertificate, keyPairProblem } from './tls-key-pair';
export { requestHeaderData, type RequestHeaderConfig } from './request-header';
