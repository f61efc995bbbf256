/**
 * The keys of encryption at rest, from the file of `--encryption-provider-config`. It is read again
 * every few seconds, so that keys are rotated while the server runs; a file that is wrong by then
 * is reported and changes nothing.
 */
import type { BuiltinResourcesFile } from '../../apiserver/schema';
import { Encryption, isUnknownResource, parseEncryptionConfig } from '../../apiserver/storage';
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import { ciphers, readApiFile } from '../../base/node';
import { followConfigFile } from './config-file';

/** Reads the file, if there is to be one, and follows it until `signal` aborts. */
export function openEncryption(
  file: string | undefined,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
  signal?: AbortSignal,
): Encryption | undefined {
  if (file === undefined) return undefined;
  const table = JSON.parse(readApiFile('resources.json')) as BuiltinResourcesFile;
  const builtins = Object.values(table.resources);
  let encryption: Encryption | undefined;
  const use = (text: string): void => {
    const config = parseEncryptionConfig(text);
    const names = new Set(config.flatMap((rule) => rule.resources));
    const resources = [...names].filter((name) => isUnknownResource(name, builtins)).join(',');
    if (resources !== '') {
      logger.warn('the encryption configuration names unknown resources', { file, resources });
    }
    if (encryption === undefined) encryption = new Encryption(ciphers, config);
    else encryption.use(config);
  };
  followConfigFile('encryption configuration', file, use, { clock, logger, signal });
  return encryption;
}
