/** The store's contract: `Kv` and its types, error codes and limits. No implementation. */
export { hasAlarm, type Alarm, type AlarmKind, type Alarms, type QuotaExemption } from './alarm';
export type * from './kv';
export type * from './member-status';
export * from './membership';
export {
  isStoreError,
  STORE_ERRORS,
  storeError,
  type StoreError,
  type StoreErrorCode,
} from './errors';
export { STORE_LIMITS } from './limits';
