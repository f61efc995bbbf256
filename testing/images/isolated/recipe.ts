/** What differs between the container of a loaded image and that of a mapped command. */
import type { Container } from '../level';
import type { Mount } from '../volumes';
import type { User } from './user';

/** What a recipe is made from. */
export interface RecipeParts {
  /** With the mounts that each container gets. */
  readonly container: Container;
  readonly serverFolder: string;
  /** The options of bubblewrap for a mount. */
  readonly bind: (mount: Mount) => readonly string[];
}

/** A container, as bubblewrap is told it. */
export interface Recipe {
  /** The words before bubblewrap's path. */
  readonly wrapper: readonly string[];
  readonly fileOptions: readonly string[];
  readonly user: User;
  /** The capabilities whose calls succeed without effect; see `root-calls.ts`. */
  readonly feigned: readonly string[];
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly workingDir: string;
}
