/** Reads what releases up to 0.9.0 have stored: layouts 1 to 4. Nothing writes them. */
export { OLD_FORMAT, openCurrentLayout, type ConversionOptions } from './convert';
export { isLegacySnapshot, LegacySnapshotCheck } from './snapshot-check';
export { upgradeSnapshot } from './snapshot-import';
export { hasLegacyLayout } from './stored-state';
export { END_BYTES, membersAtEnd } from './snapshot-members';
