/** The kinds of resource.k8s.io. */
import { immutable, type Validation } from '../../validation/change';
import { all, distinct, each, fields, required } from '../../validation/check';
import { dnsLabel, dnsSubdomain } from '../../validation/formats';

const deviceRequests = fields({
  devices: fields({ requests: all(each(fields({ name: required(dnsLabel) })), distinct('name')) }),
});

const resourceSlice = fields({
  spec: fields({
    driver: required(dnsSubdomain),
    pool: required(fields({ name: required() })),
  }),
});

/** By resource. */
export const deviceValidations: Readonly<Record<string, Validation>> = {
  resourceclaims: { check: fields({ spec: deviceRequests }), change: immutable('spec') },
  resourceclaimtemplates: {
    check: fields({ spec: fields({ spec: deviceRequests }) }),
    change: immutable('spec'),
  },
  resourceslices: { check: resourceSlice },
};
