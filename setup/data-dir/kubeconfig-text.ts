/** Renders a kubeconfig for one client certificate. */

export interface KubeconfigOptions {
  readonly authority: string;
  readonly certificate: string;
  readonly key: string;
  /** Names the `users` entry. */
  readonly user: string;
  /** The first is the current context. */
  readonly contexts: readonly { readonly name: string; readonly server: string }[];
}

/** The text of a kubeconfig. Strings are quoted as JSON, which is YAML too. */
export function renderKubeconfig(options: KubeconfigOptions): string {
  const base64 = (text: string): string => Buffer.from(text).toString('base64');
  const quoted = (text: string): string => JSON.stringify(text);
  const current = options.contexts[0]?.name ?? '';
  const lines = ['apiVersion: v1', 'kind: Config', `current-context: ${quoted(current)}`];
  lines.push('clusters:');
  for (const { name, server } of options.contexts) {
    lines.push(`- name: ${quoted(name)}`, '  cluster:', `    server: ${quoted(server)}`);
    lines.push(`    certificate-authority-data: ${base64(options.authority)}`);
  }
  lines.push('contexts:');
  for (const { name } of options.contexts) {
    lines.push(`- name: ${quoted(name)}`, '  context:', `    cluster: ${quoted(name)}`);
    lines.push(`    user: ${quoted(options.user)}`);
  }
  lines.push('users:', `- name: ${quoted(options.user)}`, '  user:');
  lines.push(`    client-certificate-data: ${base64(options.certificate)}`);
  lines.push(`    client-key-data: ${base64(options.key)}`);
  return `${lines.join('\n')}\n`;
}
