/** Users, roles and permissions. Pure. */
export { changeAuth, sortedNames, type AuthChange, type AuthStep } from './auth-change';
export { authRefused, type AuthRefusal } from './auth-refusal';
export {
  EMPTY_AUTH_TABLE,
  ANONYMOUS,
  ROOT,
  type AuthTable,
  type Caller,
  type Permission,
  type PermissionKind,
  type Role,
  type User,
} from './auth-table';
export { KeySet } from './key-set';
export { NameMap } from './name-map';
export { refusedAsAdmin, rightsOf, withoutKeys, type Rights } from './rights';
export { passwordForms, withoutFinalNewline } from './root-password';
