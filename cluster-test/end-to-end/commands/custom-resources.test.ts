/**
 * A custom resource through a real kubectl: create the CRD, wait for it, describe it, use its names
 * and columns, and delete it with all its objects (K82, K89).
 */
import t from 'tap';
import { ProcessCluster } from '../../launch/process-cluster';

t.setTimeout(180_000);

const definition = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: widgets, singular: widget, kind: Widget, shortNames: [wd], categories: [all]}
  versions:
    - name: v1
      served: true
      storage: true
      additionalPrinterColumns:
        - {name: Size, type: integer, jsonPath: .spec.size}
      subresources:
        status: {}
        scale: {specReplicasPath: .spec.replicas, statusReplicasPath: .status.replicas}
      schema:
        openAPIV3Schema:
          type: object
          description: A widget is what tests are made of.
          properties:
            spec:
              type: object
              required: [size]
              properties:
                size: {type: integer, minimum: 1, description: How large it is.}
                replicas: {type: integer, default: 1}
            status: {type: object, properties: {replicas: {type: integer}}}
`;

const widget = (name: string, spec: string): string =>
  `{apiVersion: example.com/v1, kind: Widget, metadata: {name: ${name}}, spec: ${spec}}`;

t.test('kubectl defines a custom resource, uses it and deletes it', async (t) => {
  const cluster = await ProcessCluster.start(['--replicas', '1', '--apiservers', '2']);
  t.teardown(() => cluster.destroy());
  const kubectl = cluster.kubectl();
  await kubectl.ok(['apply', '-f', '-'], definition);
  const established = ['--for=condition=Established', 'crd/widgets.example.com', '--timeout=30s'];
  await kubectl.ok(['wait', ...established]);

  t.match(await kubectl.ok(['apply', '-f', '-'], widget('a', '{size: 3}')), 'widget.example.com/a');
  t.match(await kubectl.ok(['get', 'wd']), /^NAME +SIZE\na +3\n$/);
  t.match(await kubectl.ok(['get', 'all']), 'widget.example.com/a');
  t.match(await kubectl.ok(['explain', 'widget.spec.size']), 'How large it is.');
  t.match(await kubectl.ok(['api-resources', '--api-group=example.com']), /widgets +wd/);
  await kubectl.ok(['scale', 'widget/a', '--replicas=4']);
  t.equal(
    await kubectl.ok(['get', 'widget', 'a', '-o', 'jsonpath={.spec}']),
    '{"replicas":4,"size":3}',
  );

  const wrong = await kubectl.run(['create', '-f', '-'], widget('b', '{size: 0}'));
  t.match(wrong.stderr, 'spec.size in body should be greater than or equal to 1');
  const unknown = await kubectl.run(['create', '-f', '-'], widget('b', '{size: 1, colour: red}'));
  t.match(unknown.stderr, 'unknown field "spec.colour"');

  await kubectl.ok(['delete', 'crd', 'widgets.example.com', '--timeout=30s']);
  t.notMatch(await kubectl.ok(['api-resources']), 'widgets');
});
