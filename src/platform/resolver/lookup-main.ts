// The program of the process that looks names up (lookup-process.ts): a name in, its addresses or an error code out.
// It ends with the process that started it, and not before: a Ctrl-C in a terminal reaches both.

import { lookup } from 'node:dns';
import type { LookupReply } from './lookup-process.ts';

for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => undefined);
process.on('disconnect', () => process.kill(process.pid, 'SIGKILL')); // an exit would wait for lookups that are under way

process.on('message', (message) => {
  const name = String(message);
  lookup(name, { all: true }, (error, addresses) => {
    const answer: LookupReply =
      error === null ? { name, addresses } : { name, code: error.code ?? 'EAI_FAIL' };
    process.send?.(answer, () => undefined); // Without a parent, `disconnect` is next.
  });
});
