/** The names that a store's member writes in its directory. All others may be a project's. */

/** Where `keelson repair` works. */
export const REPAIR_FOLDER = 'keelson.repairing';

/** macOS ignores the case. */
const NAMES = [
  /^(lock|state|shared|rejected|member(-hints)?\.json|wal(\.new|\.damaged-\d+)?)$/i,
  /^(keelson\.repairing|before-repair(\.json)?(-\d+)?)$/i,
  // Up to 0.10.0.
  /^(removed|never-started|healing-id|provisional-revision)$/i,
  /^(first-start|unproven|rebuilt|auth-seen|client-urls|peers|peer-(access|runs))\.json$/i,
];
const TEMPORARY = /(\.keelson-\d+)?\.tmp$/;

/** Whether a member may create, replace or delete the entry `name` of its directory. */
export function isMemberEntry(name: string): boolean {
  return NAMES.some((names) => names.test(name.replace(TEMPORARY, '')));
}

/** What file systems, Finder and git's users put into a directory that counts as empty. */
const VOLUME_ENTRY = /^(lost\+found|\.snapshots?|\.zfs|\.DS_Store|\.(git)?keep)$/;

/** Whether a new volume or an empty folder may have this entry. */
export function isVolumeEntry(name: string): boolean {
  return VOLUME_ENTRY.test(name);
}
