/**
 * What each step of a rotation does to the three CAs and to the service account key. All four have
 * a key that signs and a list of what is accepted. After every write, the signer is on that list:
 *
 *   step      NAME.key   NAME.key.next   the list (NAME.crt or service-account.pub)
 *   trust     old        new             old, new
 *   reissue   new                        new, old
 *   drop      new                        new
 *
 * Each step is idempotent, so an interrupted one is completed by running it again.
 */
import { createHash, createPublicKey } from 'node:crypto';
import { existsSync } from 'node:fs';
import { CommandError } from '../../base/failure';
import { moveSync } from '../../base/files/durable';
import { createSigningKey, publicKeyOf, renewAuthority } from '../../base/node';
import { readOptionalFile, writePrivateFile } from '../data-dir/data-directory';
import { atOwnPath } from '../data-dir/own-directories';
import { AUTHORITY_DAYS } from './authority';
import { authorityNames, readPem, type PkiPaths } from './pki';
import type { RotationStep } from './rotation-state';

interface Signer {
  readonly keyFile: string;
  readonly listFile: string;
  /** The list's entry for a new key. */
  entryOf(key: string): Promise<string>;
}

const PEM_BLOCK = /-----BEGIN ([A-Z ]+)-----[^-]+-----END \1-----/g;

/** Changes the signers in one directory. The caller then issues and distributes certificates. */
export async function rotateSigners(
  step: RotationStep,
  pki: PkiPaths,
  { clusterId, nowMs }: { readonly clusterId: string; readonly nowMs: number },
): Promise<void> {
  const names = authorityNames(clusterId);
  const authority = (name: keyof typeof names): Signer => ({
    keyFile: pki[name].key,
    listFile: pki[name].certificate,
    entryOf: async (key) => {
      // OpenSSL tells CAs of one name apart only if their certificates carry key identifiers.
      const suffix = createHash('sha256').update(publicKeyOf(key)).digest('hex').slice(0, 8);
      const request = { commonName: `${names[name]} ${suffix}`, validDays: AUTHORITY_DAYS, nowMs };
      return (await renewAuthority({ key, certificate: undefined }, request)).certificate;
    },
  });
  const signers: readonly Signer[] = [
    authority('storeAuthority'),
    authority('apiAuthority'),
    authority('frontProxyAuthority'),
    {
      keyFile: pki.serviceAccounts.signingKey,
      listFile: pki.serviceAccounts.publicKeys,
      entryOf: (key) => Promise.resolve(publicKeyOf(key)),
    },
  ];
  for (const signer of signers) await STEPS[step](signer);
}

/** Throws if `trust` left a new key that is gone, since `reissue` would then keep the old one. */
export function checkNextKeys(pki: PkiPaths): void {
  const { storeAuthority, apiAuthority, frontProxyAuthority, serviceAccounts } = pki;
  const keys = [storeAuthority, apiAuthority, frontProxyAuthority].map(({ key }) => key);
  const missing = [...keys, serviceAccounts.signingKey].map(nextOf).find((key) => !existsSync(key));
  if (missing === undefined) return;
  throw new CommandError(
    `The new key ${missing} is missing. Run keelson certs rotate trust again.`,
  );
}

const STEPS: Readonly<Record<RotationStep, (signer: Signer) => Promise<void> | void>> = {
  async trust(signer) {
    const { keyFile, listFile } = signer;
    const key = readOptionalFile(nextOf(keyFile)) ?? createSigningKey();
    writePrivateFile(nextOf(keyFile), key);
    const { own, others } = splitList(listFile, key);
    if (own === '') writePrivateFile(listFile, others + (await signer.entryOf(key)));
  },

  reissue({ keyFile, listFile }) {
    if (existsSync(nextOf(keyFile))) atOwnPath(keyFile, (at) => moveSync(nextOf(at), at));
    const { own, others } = splitList(listFile, readPem(keyFile));
    // Tools that sign with a CA file, such as openssl, take its first certificate.
    writePrivateFile(listFile, own + others);
  },

  drop({ keyFile, listFile }) {
    const { own } = splitList(listFile, readPem(keyFile));
    if (own === '') throw new CommandError(`${keyFile} does not match any entry of ${listFile}.`);
    writePrivateFile(listFile, own);
  },
};

function nextOf(keyFile: string): string {
  return `${keyFile}.next`;
}

/** Separates the entry of `key` from the rest of a list. */
function splitList(file: string, key: string): { readonly own: string; readonly others: string } {
  const entries = (readPem(file).match(PEM_BLOCK) ?? []).map((block) => `${block}\n`);
  const isOwn = (entry: string): boolean => createPublicKey(entry).equals(createPublicKey(key));
  try {
    return {
      own: entries.filter(isOwn).join(''),
      others: entries.filter((entry) => !isOwn(entry)).join(''),
    };
  } catch (error) {
    throw new CommandError(`${file} or one of its keys is invalid (${(error as Error).message}).`);
  }
}
