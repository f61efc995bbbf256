/** The pages of the client port. */
import type { WebPages } from './gateway';
import { ETCD_VERSION, type ServedMember } from '../served-member';

/** Serves etcd's `/version`, and passes other paths to the member's own pages. */
export function webPages(member: ServedMember): WebPages {
  const body = JSON.stringify({ etcdserver: ETCD_VERSION, etcdcluster: ETCD_VERSION });
  const version = { status: 200, contentType: 'application/json', body };
  return (path, query) =>
    path === '/version' ? Promise.resolve(version) : member.pages(path, query);
}
