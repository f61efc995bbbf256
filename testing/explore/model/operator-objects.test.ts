/** Which images belong to the operator, and so are killed with it. */
import t from 'tap';
import { isOperatorImage } from './operator-objects';

t.test("a loaded image is the operator's in any spelling, but not by a wildcard", (t) => {
  const scenario = {
    manifests: [],
    images: { 'example.com/*': ['op'], 'example.com/exact': ['op'] },
    loadedImages: ['docker.io/library/op:v2'],
    operandImages: ['example.com/db:latest', 'example.com/exact:latest'],
  };
  const images = ['op:v2', 'op:v3', 'example.com/op', 'example.com/db', 'example.com/exact'];
  t.strictSame(
    images.filter((image) => isOperatorImage(scenario, image)),
    ['op:v2', 'example.com/op', 'example.com/exact'],
  );
  t.end();
});
