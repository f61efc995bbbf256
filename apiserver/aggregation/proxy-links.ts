/** Makes the redirects and links of a Pod's response lead back through the `proxy` subresource. */
import { unzipSync } from 'node:zlib';
import { wholeIfShort } from '../http';
import type { ApiResponse } from '../machinery/api-handler';
import { replaceAttributes } from './html-attributes';

/** Where the Pod's paths appear on the API server. */
export interface ProxyMount {
  /** The path that ends with `/proxy`. */
  readonly prefix: string;
  /** The Pod's own `host:port`. */
  readonly authority: string;
}

/** A page is rewritten in memory, so a larger one passes unchanged. */
const PAGE_BYTES_MAX = 1024 * 1024;

/** k8s: the attributes that are rewritten, each with its elements. */
const LINK_ATTRIBUTES = new Map([
  ['action', ['form']],
  ['background', ['body']],
  ['cite', ['blockquote', 'del', 'ins', 'q']],
  ['classid', ['object']],
  ['codebase', ['applet', 'object']],
  ['data', ['object']],
  ['formaction', ['button', 'input']],
  ['href', ['a', 'area', 'base', 'link']],
  ['icon', ['command']],
  ['longdesc', ['frame', 'iframe', 'img']],
  ['manifest', ['html']],
  ['poster', ['video']],
  ['profile', ['head']],
  ['src', ['audio', 'embed', 'frame', 'iframe', 'img', 'input', 'script', 'source', 'video']],
  ['usemap', ['img', 'input', 'object']],
]);

/** Rewrites the `Location` of a redirect, or else the links of an HTML page. */
export async function withLinksBelow(
  mount: ProxyMount,
  response: ApiResponse,
): Promise<ApiResponse> {
  const { 'content-encoding': encoding, ...headers } = response.headers;
  const { location, 'content-type': type } = headers;
  if (typeof location === 'string') {
    return { ...response, headers: { ...response.headers, location: urlBelow(mount, location) } };
  }
  if (response.status === 206 || !/^text\/html\s*(;|$)/.test(String(type))) return response;
  const body = await wholeIfShort(response.body, PAGE_BYTES_MAX);
  const page = body instanceof Uint8Array ? decoded(body, encoding !== undefined) : undefined;
  if (page === undefined) return { ...response, body };
  // Latin-1 keeps every byte, whatever the page's charset.
  const html = replaceAttributes(page.toString('latin1'), ({ element, name, value }) =>
    LINK_ATTRIBUTES.get(name)?.includes(element) === true ? linkBelow(mount, value) : value,
  );
  return { ...response, headers, body: Buffer.from(html, 'latin1') };
}

/** Undefined if the page is too large, or compressed with neither gzip nor deflate. */
function decoded(body: Uint8Array, isCompressed: boolean): Buffer | undefined {
  try {
    return isCompressed ? unzipSync(body, { maxOutputLength: PAGE_BYTES_MAX }) : Buffer.from(body);
  } catch {
    return undefined;
  }
}

/** Template engines such as Mustache and Twig escape the slashes and colons of a link. */
function linkBelow(mount: ProxyMount, link: string): string {
  const url = link.replace(/&(#x0*2f|#0*47|sol);/gi, '/').replace(/&(#x0*3a|#0*58|colon);/gi, ':');
  const below = urlBelow(mount, url);
  return below === url ? link : below;
}

function urlBelow({ prefix, authority }: ProxyMount, url: string): string {
  const [, host = authority, path] = /^(?:(?:https?:)?\/\/([^/]+))?(.*)$/s.exec(url) ?? [];
  if (host !== authority || path?.startsWith('/') !== true) return url;
  return path.startsWith(prefix) ? path : prefix + path;
}
