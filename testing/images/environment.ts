/** What a container's process may see of the caller, and what it may not. */
import { homedir } from 'node:os';
import { delimiter, join, resolve } from 'node:path';
import { statOf } from './paths';

/** The process that started the server. */
export interface Caller {
  readonly cwd: string;
  readonly home: string;
  /** The folders of `PATH`. */
  readonly searchPath: readonly string[];
  /** The variables that containers inherit. */
  readonly env: Readonly<Record<string, string>>;
  /** Files and folders with credentials. Some may not exist yet. */
  readonly hidden: readonly string[];
  /** Whether containers may have its subordinate ids as their users. */
  readonly lendsIds: boolean;
  /** The words that enter the namespace of those ids, if they do. */
  readonly userNamespace?: readonly string[] | undefined;
  /** The words that enter the user namespace of containers with real users. */
  readonly containerNamespace?: readonly string[] | undefined;
}

export interface CallerOptions {
  /** The base of relative paths. */
  readonly cwd?: string;
  readonly env?: NodeJS.ProcessEnv;
  /** The server's own files with credentials. */
  readonly hidden?: readonly string[];
}

const INHERITED = ['LANG', 'LC_ALL', 'TZ'];

/** Credentials in the home folder, which stay hidden in a part of it that a container sees. */
const CREDENTIALS = [
  '.config/containers/auth.json',
  '.kube',
  '.kube/config',
  '.minikube',
  '.aws',
  '.azure',
  '.oci',
  '.docker/config.json',
  '.ssh',
  '.gnupg',
  '.netrc',
  '.npmrc',
  '.pypirc',
  '.git-credentials',
  '.vault-token',
  '.config/gcloud',
  '.config/gh',
  '.config/helm',
  '.config/doctl',
  '.cargo/credentials',
  '.cargo/credentials.toml',
  '.gradle/gradle.properties',
  '.local/share/keyrings',
  '.m2/settings.xml',
];

/** Registry login files, by the variable that names their folder, which may also hold a project. */
const LOGINS: Readonly<Record<string, string>> = {
  DOCKER_CONFIG: 'config.json',
  XDG_CONFIG_HOME: 'containers/auth.json',
  XDG_RUNTIME_DIR: 'containers/auth.json',
};

/** Variables that lead to files with credentials. */
export const CREDENTIAL_VARIABLES: readonly string[] = [
  'KUBECONFIG',
  'REGISTRY_AUTH_FILE',
  ...Object.keys(LOGINS),
  'AWS_SHARED_CREDENTIALS_FILE',
  'AWS_WEB_IDENTITY_TOKEN_FILE',
  'GOOGLE_APPLICATION_CREDENTIALS',
  'SSH_AUTH_SOCK',
];

/** Describes the caller, which is this process by default. */
export function describeCaller(options: CallerOptions): Caller {
  const { cwd = process.cwd(), env = process.env, hidden = [] } = options;
  const { HOME = homedir(), PATH = '/usr/local/bin:/usr/bin:/bin' } = env;
  const named = CREDENTIAL_VARIABLES.flatMap((name) =>
    (env[name]?.split(delimiter) ?? []).flatMap((path) =>
      path === '' ? [] : join(path, LOGINS[name] ?? ''),
    ),
  );
  const usual = [...CREDENTIALS.map((path) => join(HOME, path)), ...named, '.keelson'];
  const inherited = Object.entries(env).filter(([name]) => INHERITED.includes(name));
  const absolute = (paths: readonly string[]): readonly string[] =>
    paths.flatMap((path) => (path === '' ? [] : resolve(cwd, path)));
  return {
    cwd,
    home: resolve(cwd, HOME),
    searchPath: absolute(PATH.split(delimiter)),
    env: Object.fromEntries(inherited) as Record<string, string>,
    hidden: [...absolute(usual).filter(statOf), ...absolute(hidden)],
    lendsIds: env['KEELSON_SUBORDINATE_IDS'] !== 'off',
  };
}

/** The home folder in the container's file system. */
export function homeOf(own: Readonly<Record<string, string>>): string {
  return resolve('/', own['HOME'] || '/run/home');
}

/**
 * A container's variables. The caller's `PATH` comes first, so that the Pod cannot choose the
 * interpreter of a script that starts with `#!/usr/bin/env`.
 */
export function environmentOf(
  caller: Caller,
  own: Readonly<Record<string, string>>,
): Record<string, string> {
  const PATH = [...caller.searchPath, ...(own['PATH'] ? [own['PATH']] : [])].join(delimiter);
  return { ...caller.env, ...own, PATH };
}
