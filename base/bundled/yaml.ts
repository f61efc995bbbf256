/**
 * YAML for users' files. The build replaces this file with a bundle.
 *
 * js-yaml cannot edit a kubeconfig: it drops the comments, and every entry if one line is invalid.
 * This package cannot read requests: it rejects some that Kubernetes accepts, and is much slower.
 */
export { isCollection, isPair, isSeq, LineCounter, parseDocument, stringify } from 'yaml';
