/** The option `bootstrap`, for the builds that have it. */
import { packageRoot } from '../../../../base/node/package-info';
import { isAtLeast, type Opening } from '../forms/form';

/** The options that say whether this is the members' first start. */
export function foundingOptions(
  { build, release }: Opening,
  bootstrap: boolean,
): { readonly bootstrap?: boolean } {
  return build === packageRoot() || isAtLeast(release, '0.5.0') ? { bootstrap } : {};
}
