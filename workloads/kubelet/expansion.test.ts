import t from 'tap';
import { expand } from './expansion';

t.test('$(VAR) is expanded as by a kubelet', (t) => {
  const variables = new Map(Object.entries({ A: 'a', B: '$(A)', EMPTY: '' }));
  const cases = {
    '$(A)-$(A)': 'a-a',
    '$(B)': '$(A)',
    '$$(A) $$$(A) $$': '$(A) $a $',
    '$(C) $(A $A $': '$(C) $(A $A $',
    '$(EMPTY)$()': '$()',
  };
  for (const [text, wanted] of Object.entries(cases)) t.equal(expand(text, variables), wanted);
  t.end();
});
