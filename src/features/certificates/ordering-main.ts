// A process that carries out one order (order.ts). It ends with the peer that started it.

import { once } from 'node:events';
import { OrderError, type FromOrdering, type ToOrdering } from './order.ts';
import { orderHere } from './ordering.ts';

const tell = (message: FromOrdering): void => void process.send?.(message);

process.once('disconnect', () => process.exit());
const [first] = (await once(process, 'message')) as [Exclude<ToOrdering, string>];
try {
  const chain = await orderHere(first.order, {
    serve: async (answer) => {
      const served = once(process, 'message');
      tell({ kind: 'answer', answer });
      await served;
    },
    signal: new AbortController().signal,
  });
  tell({ kind: 'issued', chain });
} catch (error) {
  if (!(error instanceof OrderError)) throw error;
  tell({ kind: 'refused', refusal: error.refusal });
}
process.disconnect();
