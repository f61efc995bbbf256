/** YAML as Kubernetes reads and writes it (K30, K32). */
export { firstDocumentOf } from './first-document';
export { parseYaml, yamlBytesMax } from './parse';
export { stringifyYaml, stringifyYamlList } from './stringify';
