// The lookup process (lookup-process.ts): receives a name, and replies with its addresses or an error code. It exits only with
// its parent, although Ctrl-C in a terminal reaches both.

import { lookup } from 'node:dns';
import type { LookupReply } from './lookup-process.ts';

for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => undefined);
process.on('disconnect', () => process.kill(process.pid, 'SIGKILL')); // an exit would wait for lookups in flight

process.on('message', (message) => {
  const name = String(message);
  lookup(name, { all: true }, (error, addresses) => {
    const response: LookupReply =
      error === null ? { name, addresses } : { name, code: error.code ?? 'EAI_FAIL' };
    process.send?.(response, () => undefined); // Without a parent, `disconnect` is next.
  });
});
