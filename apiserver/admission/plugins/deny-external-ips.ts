/** Rejects new `externalIPs`, with which a Service could take the traffic of any address (K74). */
import { textsAt } from '../../machinery/fields';
import type { AdmissionPlugin } from '../plugin';
import { refusal } from './refusal';

export const denyServiceExternalIps: AdmissionPlugin = {
  name: 'DenyServiceExternalIPs',
  resources: ['services'],
  validate(attributes) {
    const { object, oldObject, subresource } = attributes;
    const known = new Set(textsAt(oldObject, 'spec', 'externalIPs'));
    const hasNew = textsAt(object, 'spec', 'externalIPs').some((ip) => !known.has(ip));
    if (!hasNew || subresource !== '') return Promise.resolve();
    const why = 'Use of external IPs is denied by admission control';
    return Promise.reject(refusal(attributes, why));
  },
};
