/**
 * What a CRD migration can leave behind: objects that are stored in a version that the CRD no
 * longer has, and managedFields that name one. Kubernetes can convert neither (K89).
 */

/** The audit annotation of a request to a resource with such an object: `API_VERSION PATH`. */
export const STORED_IN_REMOVED = 'keelson.dev/stored-in-removed-version';

/** The audit annotation of a write to an object with such a manager: its `apiVersion`. */
export const MANAGED_IN_REMOVED = 'keelson.dev/managed-in-removed-version';

/** The audit annotation of a write whose object does not fit a manager's version: that version. */
export const MANAGED_IN_UNFIT = 'keelson.dev/managed-in-unfit-version';
