/** `storeError` for users, who build failures for their own tests and `Kv` implementations. */
import { ANY, checkArgument, checkFields, OBJECT } from '../../base/arguments/check-fields';
import type { KeelsonErrorOptions } from '../../base/error';
import { STORE_ERRORS, storeError, type StoreError, type StoreErrorCode } from '../errors';

/** Makes a failure with the `retriable` and `outcome` of its code. */
export function checkedStoreError(
  code: StoreErrorCode,
  message: string,
  options: Pick<KeelsonErrorOptions, 'cause' | 'details'> = {},
): StoreError {
  checkArgument('storeError', 'code', code, {
    expected: 'a key of STORE_ERRORS',
    accepts: (value) => typeof value === 'string' && Object.hasOwn(STORE_ERRORS, value),
  });
  const fields = checkFields('storeError', options, { cause: ANY, details: OBJECT });
  return storeError(code, message, fields);
}
