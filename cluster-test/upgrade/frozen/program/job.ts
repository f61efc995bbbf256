/** What the program is asked to do, as the JSON of its one argument. */
import type { Opening, Run } from '../forms/form';

/** A form that a user's program runs. */
export type LibraryForm = 'store' | 'shared-store' | 'replicated-store' | 'store-users' | 'raft';

/** A write ends the program as the run says. A list prints JSON. */
export type Job =
  | { readonly action: 'write'; readonly form: LibraryForm; readonly run: Run }
  | { readonly action: 'restore'; readonly file: string; readonly run: Run }
  | { readonly action: 'list'; readonly form: LibraryForm; readonly opening: Opening };
