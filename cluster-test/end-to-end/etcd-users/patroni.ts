/** The launcher of Patroni with PostgreSQL, on loopback, on any store that serves etcd's API. */
import { execFile, execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePorts } from '../../../base/test-support/free-ports';
import { waitFor } from '../../fault-injection/harness/processes';
import { Workspace, type Program } from '../../launch/workspace';
import { missingPrograms } from '../../launch/programs';

/** How Patroni reaches its store. */
export interface PatroniStore {
  /** `host:port` of each member. */
  readonly endpoints: readonly string[];
  /** Paths of PEM files. Without them, Patroni connects in plaintext. */
  readonly tls?: { readonly ca: string; readonly cert?: string; readonly key?: string };
  /** The user needs read and write access to the prefix `/service/`. */
  readonly user?: { readonly name: string; readonly password: string };
}

/** A running Patroni with its PostgreSQL server. */
export interface PatroniNode {
  readonly name: string;
  /** Patroni's REST API. */
  readonly url: string;
  /** Runs a statement, and returns its rows as text. */
  sql(statement: string): Promise<string>;
  /** Resolves when Patroni reports this role, with PostgreSQL running. */
  waitForRole(role: 'primary' | 'replica'): Promise<void>;
  /** Kills Patroni and stops PostgreSQL at once, so that the leader key is left to expire. */
  crash(): Promise<void>;
  /** Stops both, and removes their data. */
  close(): Promise<void>;
}

/** Debian keeps PostgreSQL's server programs off PATH, in one folder for each version. */
const POSTGRES_VERSIONS = '/usr/lib/postgresql';
/** PostgreSQL does not run as root, so root starts it as this unprivileged user and group. */
const UNPRIVILEGED_ID = 65_534;
/** The shortest times that Patroni accepts, in seconds: `loop_wait + 2 * retry_timeout <= ttl`. */
const TIMING = { ttl: 20, loop_wait: 2, retry_timeout: 9 };

/** The reason to skip a test that needs Patroni, or false. */
export function missingPatroni(): string | false {
  if (postgresPrograms() === undefined) return `no PostgreSQL server in ${POSTGRES_VERSIONS}`;
  return missingPrograms('patroni', 'psql');
}

/**
 * Starts a node, and resolves when PostgreSQL runs. The first node on a store becomes the primary,
 * and later ones its replicas.
 */
export async function startPatroni(name: string, store: PatroniStore): Promise<PatroniNode> {
  const workspace = new Workspace('patroni');
  const { directory } = workspace;
  const [apiPort = 0, port = 0] = await freePorts(2);
  const config = {
    scope: 'test',
    name,
    restapi: { listen: `127.0.0.1:${apiPort}`, connect_address: `127.0.0.1:${apiPort}` },
    etcd3: storeSection(store, directory),
    bootstrap: { dcs: TIMING, initdb: ['no-sync', { auth: 'trust' }] },
    postgresql: postgresSection(port, directory),
    watchdog: { mode: 'off' },
  };
  writeFileSync(join(directory, 'patroni.yml'), JSON.stringify(config));
  const program = runUnprivileged(workspace, 'patroni', ['patroni.yml']);
  const url = `http://127.0.0.1:${apiPort}`;
  const crash = async (): Promise<void> => {
    await program.kill();
    await stopPostgres(join(directory, 'data'));
  };
  const close = (): Promise<void> => crash().then(() => workspace.close());
  try {
    await program.ready(() => expectOk(`${url}/readiness`));
  } catch (error) {
    await close();
    throw error;
  }
  return {
    name,
    url,
    sql: (statement) => runSql(port, statement),
    waitForRole: (role) => waitFor(`${name} is a ${role}`, () => expectOk(`${url}/${role}`)),
    crash,
    close,
  };
}

function storeSection({ endpoints, tls, user }: PatroniStore, directory: string): object {
  // The unprivileged user may be unable to read the originals.
  const copy = (path: string | undefined, name: string): string | undefined => {
    if (path === undefined) return undefined;
    copyFileSync(path, join(directory, name));
    return join(directory, name);
  };
  return {
    hosts: endpoints,
    protocol: tls === undefined ? 'http' : 'https',
    cacert: copy(tls?.ca, 'ca.crt'),
    cert: copy(tls?.cert, 'client.crt'),
    key: copy(tls?.key, 'client.key'),
    // Patroni 3.0 lists the members before it logs in, which etcd 3.6 denies. This skips the list.
    ...(user && { username: user.name, password: user.password, use_proxies: true }),
  };
}

function postgresSection(port: number, directory: string): object {
  return {
    listen: `127.0.0.1:${port}`,
    connect_address: `127.0.0.1:${port}`,
    data_dir: join(directory, 'data'),
    bin_dir: postgresPrograms(),
    pgpass: join(directory, 'pgpass'),
    authentication: {
      superuser: { username: 'postgres' },
      replication: { username: 'replicator' },
    },
    basebackup: ['no-sync', { checkpoint: 'fast' }],
    parameters: { unix_socket_directories: directory, shared_buffers: '16MB', fsync: 'off' },
  };
}

function postgresPrograms(): string | undefined {
  const versions = existsSync(POSTGRES_VERSIONS) ? readdirSync(POSTGRES_VERSIONS) : [];
  const folders = versions.map((version) => join(POSTGRES_VERSIONS, version, 'bin'));
  return folders.find((folder) => existsSync(join(folder, 'initdb')));
}

function runUnprivileged(workspace: Workspace, command: string, flags: readonly string[]): Program {
  const options = { env: { HOME: workspace.directory, LC_ALL: 'C.UTF-8' } };
  if (process.getuid?.() !== 0) return workspace.run(command, flags, options);
  execFileSync('chown', ['-R', `${UNPRIVILEGED_ID}:${UNPRIVILEGED_ID}`, workspace.directory]);
  const identity = [`--reuid=${UNPRIVILEGED_ID}`, `--regid=${UNPRIVILEGED_ID}`, '--clear-groups'];
  return workspace.run('setpriv', [...identity, command, ...flags], options);
}

/** Patroni detaches PostgreSQL, which therefore outlives it. SIGQUIT is its immediate shutdown. */
async function stopPostgres(dataDirectory: string): Promise<void> {
  const pidFile = join(dataDirectory, 'postmaster.pid');
  // While initdb runs, the file holds a negative number, which would name a process group.
  const pid = existsSync(pidFile) ? Number.parseInt(readFileSync(pidFile, 'utf8'), 10) : 0;
  if (!(pid > 0)) return;
  process.kill(pid, 'SIGQUIT');
  await waitFor('PostgreSQL has stopped', () =>
    existsSync(pidFile) ? Promise.reject(new Error(`${pidFile} exists`)) : Promise.resolve(),
  );
}

async function runSql(port: number, statement: string): Promise<string> {
  const server = `host=127.0.0.1 port=${port} user=postgres`;
  const { stdout } = await promisify(execFile)('psql', ['-XAtq', '-c', statement, server]);
  return stdout.trim();
}

async function expectOk(url: string): Promise<void> {
  const response = await fetch(url);
  const text = await response.text();
  if (!response.ok) throw new Error(`GET ${url} returned ${response.status} ${text}`);
}
