/** Certificates as administrators make them, with the `openssl` command. */
import { execFileSync } from 'node:child_process';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Paths of PEM files. `cert` includes the intermediate CAs. */
export interface Pair {
  readonly cert: string;
  readonly key: string;
  readonly serial: string;
  readonly isRoot: boolean;
}

/** Departures from a P-256 certificate for 127.0.0.1 that permits every use. */
export interface Recipe {
  readonly extensions?: string;
  readonly name?: string;
  readonly serial?: string;
  readonly key?: string;
  readonly hasNoHost?: boolean;
}

/** The extension of a CA. */
export const CA = 'basicConstraints=critical,CA:true';

/** Writes its files into one directory. */
export class OpenSslPki {
  readonly #directory: string;
  #count = 1000;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Self-signed without `ca`. */
  issue(ca: Pair | undefined, recipe: Recipe = {}): Pair {
    const id = String(this.#count++);
    const { name = id, serial = id, key = 'ec -pkeyopt ec_paramgen_curve:P-256' } = recipe;
    const host = recipe.hasNoHost ? '' : 'subjectAltName=IP:127.0.0.1';
    writeFileSync(this.#path('extensions'), `${host}\n${recipe.extensions ?? ''}`);
    this.#run(`req -newkey ${key} -nodes -subj /CN=${name} -keyout ${id}.key -out csr`);
    this.#run(
      `x509 -req -in csr -days 90 -set_serial 0x${serial} -extfile extensions -out ${id}.crt`,
      ca ? ['-CA', ca.cert, '-CAkey', ca.key] : ['-signkey', `${id}.key`],
    );
    const cert = this.#path(`${id}.crt`);
    if (ca?.isRoot === false) appendFileSync(cert, readFileSync(ca.cert));
    return { cert, key: this.#path(`${id}.key`), serial, isRoot: ca === undefined };
  }

  /** An expired certificate with the name and key of `pair`, as PEM. */
  expiredTwin(pair: Pair, ca: Pair): string {
    writeFileSync(this.#path('extensions'), CA);
    this.#run('x509 -x509toreq -out csr', ['-in', pair.cert, '-signkey', pair.key]);
    const signer = ['-CA', ca.cert, '-CAkey', ca.key];
    this.#run('x509 -req -in csr -days 0 -set_serial 1 -extfile extensions -out twin', signer);
    return readFileSync(this.#path('twin'), 'utf8');
  }

  /** Replaces the CA's revocation list, and returns its path. */
  revoke(ca: Pair, serials: readonly string[], form: 'PEM' | 'DER' = 'PEM'): string {
    const rows = serials.map((each) => `R\t490101000000Z\t200101000000Z\t${each}\t-\t/CN=x\n`);
    writeFileSync(this.#path('index'), rows.join(''));
    writeFileSync(this.#path('config'), '[own]\ndatabase=index\ndefault_md=sha256');
    const signer = ['-cert', ca.cert, '-keyfile', ca.key];
    this.#run('ca -config config -name own -gencrl -crldays 1 -out list', signer);
    this.#run(`crl -in list -outform ${form} -out`, [`${ca.cert}.crl`]);
    return `${ca.cert}.crl`;
  }

  #path(name: string): string {
    return join(this.#directory, name);
  }

  #run(words: string, more: readonly string[] = []): void {
    execFileSync('openssl', [...words.split(' '), ...more], {
      cwd: this.#directory,
      stdio: 'pipe',
    });
  }
}
