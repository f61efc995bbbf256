/** The names of container images. Pure. */

/** As a container runtime spells it: `nginx` is `docker.io/library/nginx:latest`. */
export function fullName(image: string): string {
  const [tagged = '', digest] = image.split('@');
  const [, name = '', tag = ':latest'] = /^(.*?)(:[^:/]*)?$/s.exec(tagged) ?? [];
  const hasRegistry = /^(localhost|[^/]*[.:][^/]*)\//.test(name);
  const repository = (hasRegistry ? name : `docker.io/${name}`)
    .replace(/^index\.docker\.io\//, 'docker.io/')
    .replace(/^docker\.io\/(?=[^/]*$)/, 'docker.io/library/');
  return repository + (digest === undefined ? tag : `@${digest}`);
}

/** The ways in which a full name may have been written, with its tag. */
export function spellingsOf(name: string): readonly string[] {
  return [name, name.replace(/^docker\.io\//, ''), name.replace(/^docker\.io\/library\//, '')];
}

/** A name without its tag and digest. */
export function repositoryOf(name: string): string {
  return name.replace(/(:[^:/@]*)?(@.*)?$/, '');
}

/** The full names to which an image answers. Podman and buildah add `localhost/` to a short one. */
export function aliasesOf(name: string, digests: readonly string[]): readonly string[] {
  const spellings = [name, name.replace(/^localhost\//, '')];
  const pinned = (each: string): string[] =>
    digests.map((digest) => `${each.replace(/@.*/, '')}@${digest}`);
  return [...spellings, ...spellings.flatMap(pinned)].map(fullName);
}
