/**
 * The keys of encryption at rest, from the file of `--encryption-provider-config`. It is read again
 * every few seconds, so that keys are rotated while the server runs; a file that is wrong by then
 * is reported and changes nothing.
 */
import type { Warn } from '../../apiserver/machinery/config-field';
import {
  checkSpelling,
  Encryption,
  KeyRetirement,
  parseEncryptionConfig,
  type RetirementContext,
} from '../../apiserver/storage';
import { ciphers } from '../../base/node';
import { readBuiltinResources } from './builtin-resources';
import type { EncryptionRecord } from './encryption-record';
import { followConfigFile } from '../../setup/settings/config-file';

/** Throws a `ConfigError`, also for a misspelled resource that would stay in plain text. */
export function parseEncryptionFile(
  text: string,
  warn?: Warn,
): ReturnType<typeof parseEncryptionConfig> {
  const config = parseEncryptionConfig(text);
  checkSpelling(config, readBuiltinResources(), warn);
  return config;
}

/** Reads the file, if there is to be one, and follows it until the context's signal aborts. */
export function openEncryption(
  file: string | undefined,
  context: RetirementContext,
  record?: EncryptionRecord,
): Encryption | undefined {
  if (file === undefined) return undefined;
  let encryption: Encryption | undefined;
  let retirement: KeyRetirement | undefined;
  const use = (text: string, warn: Warn): void => {
    const rules = parseEncryptionFile(text, warn);
    encryption ??= new Encryption(ciphers, rules);
    if (retirement === undefined) retirement = new KeyRetirement(encryption, rules, context);
    else void retirement.replace(rules);
    record?.update(rules);
  };
  followConfigFile('encryption configuration', file, use, context);
  return encryption;
}
