/** Bounds on the work that warnings about one pod take. */

/** Ports and files are compared in pairs; each with at most this many earlier ones. */
export const COMPARED_ITEMS_MAX = 256;

/** More warnings than this would not fit in the headers of a response. */
export const POD_WARNINGS_MAX = 256;
