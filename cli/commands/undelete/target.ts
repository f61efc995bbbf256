/** Reads the arguments of `keelson undelete`: a key, a prefix, or a Kubernetes name. */
import { posix } from 'node:path';
import type { Scope } from '../../../admin/undelete/kubernetes';
import {
  checkNamespace,
  findKey,
  mayMeanObject,
  scopeOfObject,
} from '../../../admin/undelete/object-names';
import { keyAfter, prefixRangeEnd, utf8 } from '../../../base/encoding/bytes';
import { escapeControls } from '../../../base/encoding/escape-controls';
import { CommandError } from '../../../base/failure';
import type { Parts, UndeleteFlags } from './parts';

/** Finds the scope in a store, and says which key a name stands for. */
type FindScope = (parts: Pick<Parts, 'pastKv' | 'say'>) => Promise<Scope>;

/**
 * Throws for arguments that no store could resolve. Two words, or one beside `--namespace`, name an
 * object. One word alone is a key, unless the store has no trace of it and knows such an object.
 * With a backup it is always a key, because only the backup may have that key.
 */
export function readTarget(words: readonly string[], flags: UndeleteFlags): FindScope {
  const text = words.length === 0 ? undefined : words.join('/');
  const parts = text?.split('/') ?? [];
  const isName = [1, 2].includes(parts.length) && !parts.includes('') && flags.prefix === undefined;
  if (words.length > 1 && !isName) {
    throw new CommandError(`Expected one key, or KIND/NAME, not "${words.join(' ')}".`);
  }
  const { namespace, ...others } = flags;
  const scope = scopeOf(text, isName ? others : flags);
  if (!isName) return () => Promise.resolve(scope);
  const [name = '', kind] = parts.toReversed();
  const mayBeKey = words.length === 1 && namespace === undefined;
  return async ({ pastKv: kv, say }) => {
    if (mayBeKey && !(await mayMeanObject(kv, scope))) return scope;
    if (mayBeKey && flags.backup !== undefined) {
      say(escapeControls(`With --backup, ${text} means a key. For an object, write KIND NAME.`));
      return scope;
    }
    const key = await findKey(kv, scope, { kind, name, namespace });
    if (key !== undefined) {
      // With these, the version may come from before the history, or replace one that exists.
      if ((flags.backup ?? flags.revision) === undefined) await checkNamespace(kv, scope, key);
      say(escapeControls(`${words.join(' ')} has the key ${key}.`));
      return scopeOfObject(scope, key);
    }
    const noKey = mayBeKey ? 'No deletion of such a key was found. ' : '';
    throw new CommandError(
      kind === undefined
        ? `${noKey}No deleted object in the store's history is named "${name}". For an earlier ` +
            'deletion, pass its key or KIND NAME, and a --backup.'
        : `${noKey}No resource is named "${kind}": use a name from \`kubectl api-resources\`. If ` +
            'its CRD was deleted, pass --crd. If that is encrypted, pass the key.',
    );
  };
}

/** The scope of a key, or of `--prefix`, `--namespace` or `--crd`. */
export function scopeOf(key: string | undefined, flags: UndeleteFlags): Scope {
  const { prefix, namespace, crd } = flags;
  const [name, ...others] = [key, prefix, namespace, crd].filter(
    (each) => typeof each === 'string',
  );
  if (name === undefined || others.length > 0 || (name === '' && prefix === undefined)) {
    throw new CommandError('Specify one of a key, --prefix, --namespace and --crd.');
  }
  if (crd?.includes('.') === false) {
    throw new CommandError('--crd needs the full name, such as widgets.example.com.');
  }
  const registry = posix.join('/', flags.etcdPrefix, '/');
  const start = utf8((namespace ?? crd) === undefined ? name : registry);
  const end = (prefix ?? namespace ?? crd) === undefined ? keyAfter(start) : prefixRangeEnd(start);
  return { range: { start, end }, registry, namespace, crd };
}
