/** The environment of a command that must reach only the test's cluster. */

/**
 * In a Pod, as in some CI systems, many clients would prefer that Pod's cluster to KUBECONFIG.
 */
export function outsideOfPod(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return { ...env, KUBERNETES_SERVICE_HOST: undefined, KUBERNETES_SERVICE_PORT: undefined };
}

/** Also without the variables that would lead etcd's clients, or their login, elsewhere. */
export function withoutOtherClusters(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const isOfEtcd = (name: string): boolean => name.startsWith('ETCDCTL_') && name !== 'ETCDCTL_API';
  return Object.fromEntries(Object.entries(outsideOfPod(env)).filter(([name]) => !isOfEtcd(name)));
}
