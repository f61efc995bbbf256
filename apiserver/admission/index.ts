/** Admission (layer 6): the chain and its plugins. */
export { parseAdmissionConfig, type AdmissionConfig } from './admission-config';
export { AdmissionChain } from './chain';
export { ADMISSION_GROUP, ConfigurationCache } from './dynamic/configurations';
export { isInScope, usageOf, usersOf } from './limits';
export type { AdmissionParts, ParameterQuery } from './parts';
export type { AdmissionAttributes, AdmissionPlugin, AdmissionVersions } from './plugin';
export { DEFAULT_STORAGE_CLASS } from './plugins/default-class';
export { NamespaceLifecycle, type NamespaceReader } from './plugins/namespace-lifecycle';
export { isNotReadyTaint } from './plugins/node-taint';
export { PROTECTION_FINALIZERS } from './plugins/storage-protection';
export { selectPlugins, type PluginSelection } from './plugin-names';
export { standardPlugins } from './standard-plugins';
