// The process that runs one ACME order (order.ts). It exits with the peer that started it.

import { once } from 'node:events';
import { OrderError, type FromOrdering, type ToOrdering } from './order.ts';
import { orderHere } from './ordering.ts';

const send = (message: FromOrdering): void => void process.send?.(message);

process.once('disconnect', () => process.exit());
const [first] = (await once(process, 'message')) as [Exclude<ToOrdering, string>];
try {
  const chain = await orderHere(first.order, {
    serve: async (answer) => {
      const served = once(process, 'message');
      send({ kind: 'answer', answer });
      await served;
    },
    signal: new AbortController().signal,
  });
  send({ kind: 'issued', chain });
} catch (error) {
  if (!(error instanceof OrderError)) throw error;
  send({ kind: 'refused', refusal: error.refusal });
}
process.disconnect();
