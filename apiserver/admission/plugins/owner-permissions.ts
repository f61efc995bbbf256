/**
 * Stops users from doing through the garbage collector what they may not do directly. Changing an
 * object's owners can delete it, so it needs `delete`; `blockOwnerDeletion` holds up the owner's
 * deletion, so it needs `update` on the owner's `finalizers`.
 */
import type { AuthorizationDecision, Authorizer, UserInfo } from '../../auth';
import { isTrueAt, objectsAt, textAt } from '../../machinery/fields';
import { sameJson } from '../../machinery/json';
import {
  groupResourceName,
  type GroupVersionResource,
  type JsonObject,
} from '../../machinery/object';
import { quoted } from '../../machinery/status';
import type { AdmissionAttributes, AdmissionPlugin } from '../plugin';
import { refusal } from './refusal';

/** Finds the resource that serves a kind, built in or custom. */
export type KindResolver = (
  apiVersion: string,
  kind: string,
) => (GroupVersionResource & { readonly isNamespaced: boolean }) | undefined;

type Target = Pick<AdmissionAttributes, 'resource' | 'subresource' | 'namespace' | 'name'>;

const ALL_FINALIZERS: Target = {
  resource: { group: '*', version: '*', resource: '*' },
  subresource: 'finalizers',
  namespace: '',
  name: '*',
};

/** The OwnerReferencesPermissionEnforcement plugin. */
export class OwnerPermissions implements AdmissionPlugin {
  readonly name = 'OwnerReferencesPermissionEnforcement';
  readonly #authorizer: Authorizer;
  readonly #resourceOfKind: KindResolver;

  constructor(authorizer: Authorizer, resourceOfKind: KindResolver) {
    this.#authorizer = authorizer;
    this.#resourceOfKind = resourceOfKind;
  }

  async validate(attributes: AdmissionAttributes): Promise<void> {
    const { object, oldObject, operation, resource, subresource, user } = attributes;
    if (object === undefined) return;
    if (groupResourceName(resource) === 'pods' && subresource === 'status') return;
    const owners = objectsAt(object, 'metadata', 'ownerReferences');
    const oldOwners = objectsAt(oldObject, 'metadata', 'ownerReferences');
    if (sameJson(owners, oldOwners)) return;
    if (operation !== 'create') {
      const { isAllowed, reason } = await this.#authorize(user, 'delete', attributes);
      const message = `cannot set an ownerRef on a resource you can't delete: ${reason}, <nil>`;
      if (!isAllowed) throw refusal(attributes, message);
    }
    const blocked = new Set(oldOwners.filter(isBlocking).map(({ uid }) => uid));
    const added = owners.filter((owner) => isBlocking(owner) && !blocked.has(owner['uid']));
    if (added.length === 0) return;
    // This also lets administrators name owners whose kind is not served yet.
    if ((await this.#authorize(user, 'update', ALL_FINALIZERS)).isAllowed) return;
    for (const owner of added) await this.#checkBlocking(attributes, owner);
  }

  async #checkBlocking(attributes: AdmissionAttributes, owner: JsonObject): Promise<void> {
    const apiVersion = textAt(owner, 'apiVersion');
    const kind = textAt(owner, 'kind');
    const resource = this.#resourceOfKind(apiVersion, kind);
    if (resource === undefined) {
      throw refusal(
        attributes,
        'cannot set blockOwnerDeletion in this case because cannot find RESTMapping for ' +
          `APIVersion ${apiVersion} Kind ${kind}: ` +
          `no matches for kind ${quoted(kind)} in version ${quoted(apiVersion)}`,
      );
    }
    const { isAllowed, reason } = await this.#authorize(attributes.user, 'update', {
      resource,
      subresource: 'finalizers',
      namespace: resource.isNamespaced ? attributes.namespace : '',
      name: textAt(owner, 'name'),
    });
    if (isAllowed) return;
    throw refusal(
      attributes,
      'cannot set blockOwnerDeletion if an ownerReference refers to a resource ' +
        `you can't set finalizers on: ${reason}, <nil>`,
    );
  }

  #authorize(user: UserInfo, verb: string, target: Target): Promise<AuthorizationDecision> {
    const { group, version, resource } = target.resource;
    const { subresource, namespace, name } = target;
    return this.#authorizer.authorize({
      user,
      verb,
      target: { kind: 'resource', group, version, resource, subresource, namespace, name },
    });
  }
}

function isBlocking(owner: JsonObject): boolean {
  return isTrueAt(owner, 'blockOwnerDeletion');
}
