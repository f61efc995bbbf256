/** Finds an API server and its credentials from a data directory or a kubeconfig. */
import { existsSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { CommandError } from '../../base/failure';
import { loadConfigFile } from '../../setup/settings/config-file';
import { UP_SETTINGS } from '../../setup/settings/cluster-settings';
import { readUpFile } from '../../setup/connect/up-file';
import { dataPaths } from '../../setup/data-dir/data-directory';
import { folderOfContext } from '../../setup/data-dir/kind-folders';
import type { ControlTarget } from '../../setup/kubeconfig/control-target';
import { connectionOf, namedEntry } from '../../setup/kubeconfig/connection';
import { parseSection, type Section } from '../../setup/kubeconfig/section';

/** Selects a server. `$KUBECONFIG` is ignored on purpose: it may point at production. */
export interface TargetOptions {
  readonly dataDir: string;
  /** Takes precedence over `dataDir`. */
  readonly kubeconfig?: string;
  readonly context?: string;
}

/** A server found in a kubeconfig. */
export interface FoundTarget extends ControlTarget {
  readonly context: string;
  /** If the URL balances across several API servers, the context of each; otherwise empty. */
  readonly backendContexts: readonly string[];
  /** The API servers to choose from: the backends, or all machines, beginning with this one. */
  readonly serverContexts: readonly string[];
  /** If there are several, the URLs of all contexts with this user, CA and URL path. */
  readonly peerUrls: readonly string[];
  /** The kubeconfig. */
  readonly file: string;
}

interface Peer {
  readonly context: string;
  readonly url: string;
}

const KIND_HINT = 'That cluster of `keelson kind` seems to have ended. Create it again.';
const PROXY_HINT = "keelson connects directly, and ignores the kubeconfig's proxy-url.";

/** Throws a `CommandError` if there is no usable kubeconfig. */
export function findControlTarget(options: TargetOptions): FoundTarget {
  const isOpen =
    options.kubeconfig === undefined && options.dataDir === UP_SETTINGS.dataDir.default;
  const ofKind = isOpen ? folderOfContext(options.context) : undefined;
  if (ofKind !== undefined) {
    if (!existsSync(dataPaths(ofKind).kubeconfig)) throw new CommandError(KIND_HINT);
    return {
      ...findControlTarget({ dataDir: ofKind }),
      context: basename(ofKind),
      unreachableHint: KIND_HINT,
    };
  }
  const file = options.kubeconfig ?? kubeconfigOf(options.dataDir);
  return loadConfigFile('kubeconfig', file, (text) => {
    const config = parseSection(text);
    return targetOf(config, options.context ?? config.text('current-context'), file);
  });
}

function kubeconfigOf(dataDir: string): string {
  const paths = dataPaths(dataDir);
  const file = readUpFile(paths.up)?.kubeconfig ?? paths.kubeconfig;
  if (existsSync(file)) return file;
  throw new CommandError(
    `No cluster is running in ${paths.root}. Run \`keelson up\`, or set --data-dir or --kubeconfig.`,
  );
}

function targetOf(config: Section, contextName: string, file: string): FoundTarget {
  if (contextName === '') throw new Error('it has no current-context; set --context');
  const context = namedEntry(config, 'context', contextName);
  const cluster = namedEntry(config, 'cluster', context.text('cluster'));
  const user = namedEntry(config, 'user', context.text('user'));
  const peers = findPeers(config, cluster, context.text('user'));
  const peerUrls = [...new Set(peers.map(({ url }) => url))];
  const machines = machineContexts(peers, contextName);
  const isMachine = machines.includes(contextName);
  const processes = config
    .sections('contexts')
    .map((each) => each.text('name'))
    .filter((name) => name.startsWith(`${context.text('cluster')}-apiserver-`));
  const backendContexts = isMachine ? [] : [...processes, ...machines];
  return {
    ...connectionOf({ cluster, user, directory: dirname(file) }),
    unreachableHint:
      cluster.text('proxy-url') !== ''
        ? PROXY_HINT
        : otherContextsHint(config, contextName, context.text('user')),
    context: contextName,
    backendContexts,
    serverContexts: isMachine ? [...new Set([contextName, ...machines])] : backendContexts,
    peerUrls: peerUrls.length > 1 ? peerUrls : [],
    file,
  };
}

/** The other API servers that a target's kubeconfig names, and its own. */
export function peersOf(target: FoundTarget): readonly ControlTarget[] {
  return target.peerUrls.map((url) => ({ ...target, url }));
}

/** A machine's context is `keelson@NAME`, or `USER@NAME` in a user's file. None if only one. */
function machineContexts(peers: readonly Peer[], current: string): readonly string[] {
  const prefix = `${current.replace(/@[^@]*$/, '')}@`;
  const names = peers.map(({ context }) => context).filter((name) => name.startsWith(prefix));
  return names.length > 1 ? names : [];
}

function findPeers(config: Section, own: Section, user: string): readonly Peer[] {
  const authorityOf = (cluster: Section): string =>
    cluster.text('certificate-authority-data') || cluster.text('certificate-authority');
  // A gateway has one CA and one token for all clusters, and tells them apart by the path.
  const pathOf = (url: string) => URL.parse(url)?.pathname.replace(/\/$/, '');
  const urls = new Map(
    config
      .sections('clusters')
      .map((each) => ({ name: each.text('name'), cluster: each.section('cluster') }))
      .filter(({ cluster }) => authorityOf(own) !== '' && authorityOf(cluster) === authorityOf(own))
      .map(({ name, cluster }) => [name, cluster.text('server')]),
  );
  return config
    .sections('contexts')
    .filter((each) => each.section('context').text('user') === user)
    .map((each) => ({
      context: each.text('name'),
      url: urls.get(each.section('context').text('cluster')) ?? '',
    }))
    .filter(({ url }) => url.startsWith('https://') && URL.canParse(url))
    .filter(({ url }) => pathOf(url) === pathOf(own.text('server')));
}

/** A cluster with several API servers has a context for each, all with the same user. */
function otherContextsHint(config: Section, current: string, user: string): string | undefined {
  const others = config
    .sections('contexts')
    .filter((each) => each.section('context').text('user') === user)
    .map((each) => each.text('name'))
    .filter((name) => name !== current);
  if (others.length === 0) return undefined;
  return `To use another API server, set --context to one of: ${others.join(', ')}.`;
}
