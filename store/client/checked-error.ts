/** `storeError` for users, who build failures for their own tests and `Kv` implementations. */
import { ANY, checkArgument, oneOf } from '../../base/arguments/check-fields';
import { FLAG, readFields } from '../../base/arguments/read-fields';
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
  const fields = readFields<Partial<KeelsonErrorOptions>>('storeError', options, {
    cause: ANY,
    details: ANY,
    retriable: FLAG,
    outcome: oneOf('none', 'unknown'),
  });
  return storeError(code, message, fields);
}
