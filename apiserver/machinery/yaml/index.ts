/** YAML as Kubernetes reads and writes it (K30, K32). */
export { parseYaml, yamlBytesMax } from './parse';
export { stringifyYaml, stringifyYamlList } from './stringify';
