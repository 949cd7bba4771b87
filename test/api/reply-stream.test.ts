// A streamed answer whose reader is slower than its sources.

import type { FastifyReply, FastifyRequest } from 'fastify';
import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { Clients } from '../../src/server/api/clients.ts';
import { ReplyStream } from '../../src/server/api/reply-stream.ts';

test.each(['resume', 'destroy'] as const)(
  'the logs of many replicas wait for one reader with one listener, until its %s',
  async (end) => {
    const raw = new PassThrough({ highWaterMark: 1 });
    const request = { raw: { socket: raw } } as unknown as FastifyRequest;
    const stream = new ReplyStream(request, { raw } as unknown as FastifyReply, new Clients(() => 0));
    const writes = Array.from({ length: 20 }, () => stream.write('line\n'));
    expect(raw.listenerCount('drain')).toBe(1);
    raw[end]();
    await Promise.all(writes);
    expect(raw.listenerCount('drain')).toBe(0);
  },
);
