/** Translates `--auth-token`, `--auth-token-ttl` and `--bcrypt-cost`, with etcd's checks. */
import { readFileSync } from 'node:fs';
import { parseDurationNanos } from '../../../base/encoding/go-duration';
import { CommandError, describeFailure } from '../../../base/failure';
import type { LoginOptions } from '../../../runtime/replica/etcd-api';
import type { GoFlags } from '../../flags/go/go-flags';

const JWT_OPTIONS = ['sign-method', 'priv-key', 'pub-key', 'ttl'];
const COSTS = { min: 4, max: 31 };

/** Reads the key files, so that a bad one fails the start and not the first login. */
export function loginOf(flags: GoFlags): { login: LoginOptions; warnings: readonly string[] } {
  const [type = '', ...pairs] = (flags.text('auth-token') ?? '').split(',');
  if (!['', 'simple', 'jwt'].includes(type)) throw invalid(`expected simple or jwt, got "${type}"`);
  const options = optionsOf(pairs);
  const warnings = [...options.keys()]
    .filter((name) => type !== 'jwt' || !JWT_OPTIONS.includes(name))
    .map((name) => `--auth-token has the unknown option "${name}"`);
  const cost = flags.count('bcrypt-cost') ?? 0;
  const isCost = cost >= COSTS.min && cost <= COSTS.max;
  if (!isCost) {
    warnings.push(`--bcrypt-cost is not from ${COSTS.min} to ${COSTS.max}: using the default`);
  }
  if (type === 'jwt' && flags.has('auth-token-ttl')) {
    warnings.push('--auth-token-ttl does not apply to JWTs: set ttl in --auth-token');
  }
  // As in etcd, zero selects the default.
  const ttlSeconds = flags.count('auth-token-ttl') ?? 0;
  const login = {
    ...(ttlSeconds > 0 && { tokenTtlMs: ttlSeconds * 1_000 }),
    ...(isCost && { bcryptCost: cost }),
    ...(type === 'jwt' && { jwt: jwtOf(options) }),
  };
  return { login, warnings };
}

/** An empty value is an absent one. */
function optionsOf(pairs: readonly string[]): ReadonlyMap<string, string | undefined> {
  const options = new Map<string, string | undefined>();
  for (const pair of pairs) {
    const [name = '', value, ...more] = pair.split('=');
    if (value === undefined || more.length > 0) throw invalid(`expected NAME=VALUE, got "${pair}"`);
    if (options.has(name)) throw invalid(`${name} is given twice`);
    options.set(name, value === '' ? undefined : value);
  }
  return options;
}

function jwtOf(options: ReturnType<typeof optionsOf>): LoginOptions['jwt'] {
  const ttl = options.get('ttl') ?? '5m';
  const nanos = parseDurationNanos(ttl);
  if (nanos === undefined) throw invalid(`ttl must be a duration such as 10m, got "${ttl}"`);
  const { jwtKey } =
    require('../../../base/node/crypto/jwt-key') as typeof import('../../../base/node/crypto/jwt-key');
  try {
    const [privateKey, publicKey] = [options.get('priv-key'), options.get('pub-key')].map((path) =>
      path === undefined ? undefined : readFileSync(path),
    );
    const key = jwtKey(options.get('sign-method') ?? '', { privateKey, publicKey });
    return { key, ttlMs: Number(nanos) / 1e6 };
  } catch (error) {
    throw invalid(error instanceof RangeError ? error.message : describeFailure(error));
  }
}

function invalid(problem: string): CommandError {
  return new CommandError(`Invalid --auth-token: ${problem}.`);
}
