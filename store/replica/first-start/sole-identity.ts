/** A store without peers. These are stored in its directory, and so must never change. */
export const SOLE_ID = 'local';
export const SOLE_ADDRESS = 'localhost:0';
