/** Kubernetes compares an integer with the integer part of a schema's bound or factor. */
import type { JsonObject } from '../../../../apiserver/machinery/object';
import type { Step, Suite } from '../cases/case';
import { casesOf, post, thing, things } from './steps';

const properties = {
  tenths: { type: 'number', multipleOf: 0.1 },
  steps: { type: 'number', multipleOf: 2.5 },
  bounded: { type: 'number', minimum: 0.5, maximum: 1.5, exclusiveMaximum: true },
};
const openAPIV3Schema = { type: 'object', properties: { spec: { type: 'object', properties } } };

const create = (spec: JsonObject, expect: RegExp): Step =>
  post(`${things('v1')}?dryRun=All`, thing('v1', 'a', spec), expect);

export const NUMBER_SUITE: Suite = {
  name: 'numbers',
  setup: [
    post('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
      metadata: { name: 'things.$NS.example.com' },
      spec: {
        group: '$NS.example.com',
        scope: 'Namespaced',
        names: { plural: 'things', kind: 'Thing' },
        versions: [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema } }],
      },
    }),
    { method: 'GET', path: things('v1'), until: '^200' },
  ],
  cases: casesOf('numbers', {
    'a fractional factor': [
      create(
        { tenths: 3 },
        /^422 .*factor MultipleOf declared for spec.tenths must be positive: 0/,
      ),
      create({ tenths: 0.3 }, /^201/),
      create({ steps: 5 }, /^422 .*should be a multiple of 2"/),
      create({ steps: 4 }, /^201/),
    ],
    'a fractional bound': [
      create({ bounded: 0 }, /^201/),
      create({ bounded: 1 }, /^422 .*should be less than 1"/),
      create({ bounded: 1.25 }, /^201/),
    ],
  }),
};
