/**
 * The keys of encryption at rest, from the file of `--encryption-provider-config`. It is read again
 * every few seconds, so that keys are rotated while the server runs; a file that is wrong by then
 * is reported and changes nothing.
 */
import { checkSpelling, Encryption, parseEncryptionConfig } from '../../apiserver/storage';
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import { ciphers } from '../../base/node';
import { readBuiltinResources } from './builtin-resources';
import { followConfigFile } from '../../setup/settings/config-file';

/** Throws a `ConfigError`, also for a misspelled resource. */
export function parseEncryptionFile(text: string): ReturnType<typeof parseEncryptionConfig> {
  const config = parseEncryptionConfig(text);
  const builtins = readBuiltinResources();
  for (const name of config.flatMap((rule) => rule.resources)) checkSpelling(name, builtins);
  return config;
}

/** Reads the file, if there is to be one, and follows it until `signal` aborts. */
export function openEncryption(
  file: string | undefined,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
  signal?: AbortSignal,
): Encryption | undefined {
  if (file === undefined) return undefined;
  let encryption: Encryption | undefined;
  const use = (text: string): void => {
    const config = parseEncryptionFile(text);
    if (encryption === undefined) encryption = new Encryption(ciphers, config);
    else encryption.use(config);
  };
  followConfigFile('encryption configuration', file, use, { clock, logger, signal });
  return encryption;
}
