/**
 * The keys of encryption at rest, from the file of `--encryption-provider-config`. It is read again
 * every few seconds, so that keys are rotated while the server runs; a file that is wrong by then
 * is reported and changes nothing.
 */
import type { BuiltinResource } from '../../apiserver/schema';
import { checkSpelling, Encryption, parseEncryptionConfig } from '../../apiserver/storage';
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import { ciphers, readApiFile } from '../../base/node';
import { followConfigFile } from './config-file';

/** A table of `resources.json`. That of another version is a merge patch of the default one's. */
interface ResourceTable {
  readonly resources?: Readonly<Record<string, Partial<BuiltinResource> | null>>;
  readonly others?: Readonly<Record<string, ResourceTable>>;
}

/** Throws a `ConfigError`, also for a misspelled resource. */
export function parseEncryptionFile(text: string): ReturnType<typeof parseEncryptionConfig> {
  const config = parseEncryptionConfig(text);
  // The cluster's version is not known yet, and may move up.
  const table = JSON.parse(readApiFile('resources.json')) as ResourceTable;
  const builtins = [table, ...Object.values(table.others ?? {})]
    .flatMap(({ resources = {} }) => Object.values(resources))
    .filter((each): each is BuiltinResource => each?.resource !== undefined);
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
