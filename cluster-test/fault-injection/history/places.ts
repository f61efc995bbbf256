/** Key prefixes with invariants of their own, shared by the workloads and the checker. */

/** Accounts. Each value starts with a balance, and the total is constant. */
export const BANK = '/load/bank/';

/** Append-only lists, which grow by one word at a time. */
export const LISTS = '/load/lists/';

/** Long values that repeat one word. The history records only that word. */
export const LONG = '/load/long/';

/** The values of an overload. As with {@link LONG}, the history records only their one word. */
export const HEAVY = '/load/heavy/';

/** Further keys of leases. A value's first word is the key by which its lease is recorded. */
export const SCATTERED = '/load/scattered/';
