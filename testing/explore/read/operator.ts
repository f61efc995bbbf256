/** Reads the fields of a scenario that say how the operator runs. */
import { ConfigField } from '../../../apiserver/machinery/config-field';
import { isJsonArray, isJsonObject } from '../../../apiserver/machinery/json';
import { PORT } from '../../../base/arguments/check-fields';
import { CommandError } from '../../../base/failure';
import { describeCaller, type CallerOptions } from '../../images/environment';
import { mappingOf } from '../../images/mappings';
import type { Scenario } from '../model/scenario';
import { reject } from './values';

/** Checks each command as `--image` does, in the scenario's folder. */
export function imagesOf(field: ConfigField, options: CallerOptions): Scenario['images'] {
  const { value = {} } = field;
  if (!isJsonObject(value)) reject(field, 'expected a map from image names to commands');
  const commands = Object.entries(value).map(([image, given]) => {
    const item = new ConfigField(`${field.path}.${image}`, given);
    const command = isJsonArray(given) ? item.texts() : item.text();
    try {
      return [image, mappingOf(image, command, describeCaller(options)).words];
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
      return reject(item, error.message);
    }
  });
  return Object.fromEntries(commands) as Scenario['images'];
}

/** `true`, or a map with `host` and `port`. */
export function webhooksOf(field: ConfigField): Scenario['webhooks'] {
  if (field.value === undefined || field.value === false) return undefined;
  if (field.value === true) return {};
  if (!isJsonObject(field.value)) reject(field, 'expected true, or a map with host and port');
  const { host, port } = field.fields('host', 'port');
  if (port.value !== undefined && !PORT.accepts(port.value)) {
    reject(port, `expected ${PORT.expected}`);
  }
  return {
    ...(host.value !== undefined && { host: host.text() }),
    ...(port.value !== undefined && { port: port.value as number }),
  };
}

/** A URL may hold variables, so it is checked only when it is used. */
export function readinessOf(field: ConfigField): Scenario['ready'] {
  if (field.value === undefined) return undefined;
  const text = field.text().trim();
  return /^https?:\/\/\S+$/i.test(text)
    ? { kind: 'url', url: text }
    : { kind: 'command', script: text };
}

/** `NAMESPACE/NAME`. */
export function serviceAccountOf(field: ConfigField): Scenario['serviceAccount'] {
  if (field.value === undefined) return undefined;
  const [, namespace, name] = /^([^\s/:]+)\/([^\s/:]+)$/.exec(field.text()) ?? [];
  if (namespace === undefined || name === undefined) reject(field, 'expected NAMESPACE/NAME');
  return { namespace, name };
}
