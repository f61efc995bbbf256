/** Numbers that are written with a point, under a schema's fractional bound or factor. */
import type { Step, Suite } from '../cases/case';
import { casesOf, post, thing, things } from './steps';

const properties = {
  tenths: { type: 'number', multipleOf: 0.1 },
  steps: { type: 'number', multipleOf: 2.5 },
  bounded: { type: 'number', minimum: 0.5, maximum: 1.5, exclusiveMaximum: true },
};
const openAPIV3Schema = { type: 'object', properties: { spec: { type: 'object', properties } } };

/** The body is text, because `JSON.stringify` would write `3.0` as `3`. */
function create(field: string, number: string, expect: RegExp): Step {
  const body = JSON.stringify(thing('v1', 'a', { [field]: '#' })).replace('"#"', number);
  return post(`${things('v1')}?dryRun=All`, body, expect);
}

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
      create('tenths', '3.0', /^201/),
      create('tenths', '0.3', /^201/),
      create('steps', '5.0', /^201/),
      create('steps', '4.0', /^422 .*should be a multiple of 2.5"/),
    ],
    'a fractional bound': [
      create('bounded', '0.0', /^422 .*should be greater than or equal to 0.5"/),
      create('bounded', '1.0', /^201/),
      create('bounded', '1.5', /^422 .*should be less than 1.5"/),
    ],
  }),
};
