/** The controllers that an API server's options select. */
import { selectControllers, type ControllerName } from '../../apiserver/controllers';
import { termsOf } from '../../base/arguments/settings';
import type { ApiFeatureOptions } from '../options';

/** All by default. Throws a `RangeError` for an unknown name. */
export function controllersOf({
  controllers = true,
}: ApiFeatureOptions): readonly ControllerName[] {
  return selectControllers(termsOf(controllers));
}
