/** The error that the stages of YAML parsing share. */

/** Invalid input. Internal: `parseYaml` returns it as a value. */
export class YamlError extends Error {
  override readonly name = 'YamlError';
}
