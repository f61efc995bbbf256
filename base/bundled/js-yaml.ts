/** YAML for the API server. The build replaces this file with a bundle. */
export { DEFAULT_SCHEMA, dump, loadAll, Schema, Type, YAMLException } from 'js-yaml';
export type { EventType, State } from 'js-yaml';
