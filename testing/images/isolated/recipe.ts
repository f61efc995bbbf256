/** What differs between the container of a loaded image and that of a mapped command. */
import type { Container } from '../level';
import type { Mount } from '../volumes';
import type { RealUsers } from './real-users';
import type { User } from './user';

export interface RecipeParts {
  /** With the mounts that each container gets. */
  readonly container: Container;
  readonly serverFolder: string;
  /** The options of bubblewrap for a mount. */
  readonly bind: (mount: Mount) => readonly string[];
  /** The Pod's real users, or the reason why it has none. */
  readonly users: RealUsers | string;
}

/** The words before a command that must not have the caller's umask. */
export const WITH_UMASK: readonly string[] = ['/bin/sh', '-c', 'umask 022; exec "$@"', 'sh'];

/** A container, as bubblewrap is told it. */
export interface Recipe {
  /** The words before bubblewrap's path. They set the umask. */
  readonly wrapper: readonly string[];
  readonly fileOptions: readonly string[];
  readonly user: User;
  /** The real users; undefined if `user` is the container's only one. */
  readonly users?: RealUsers | undefined;
  /** Whether a real user needs the caller's groups, and has its power over files. */
  readonly actsAsCaller?: boolean;
  readonly warnings?: readonly string[];
  /** Warnings about the programs that a command of the container runs. */
  readonly warningsOf?: (command: readonly string[]) => readonly string[];
  /** Warnings about what the container has written so far, and a cluster would have denied. */
  readonly deniedWrites?: (() => readonly string[]) | undefined;
  /** The capabilities whose calls succeed without effect; see `root-calls.ts`. */
  readonly feigned: readonly string[];
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly workingDir: string;
}
