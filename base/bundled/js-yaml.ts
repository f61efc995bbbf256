/**
 * YAML for the API server. The build replaces this file with a bundle.
 *
 * js-yaml stays at version 4. Version 5 and the `yaml` package reject a bracket or a quoted string
 * that continues without more indentation, which Kubernetes accepts.
 */
export { DEFAULT_SCHEMA, dump, loadAll, Schema, Type, YAMLException } from 'js-yaml';
export type { EventType, State } from 'js-yaml';
