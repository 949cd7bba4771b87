// The body of `GET /api/isolation`: what strict isolation does, or would do, to the services of the cluster.

import { z } from 'zod';

const noticeSchema = z.object({
  kind: z
    .enum(['restart', 'open', 'unpublished', 'name', 'node', 'refusal', 'apart', 'internal'])
    .describe(
      'restart: an app restarts when the setting changes; open: an app must be started again from its file; unpublished: ports are not published; name: a service names one that it cannot reach; node: a node cannot enforce it; refusal: a connection was refused; apart: services of an app share no network; internal: a service has only internal networks.',
    ),
  services: z.array(z.string()).describe('The services on either side.'),
  message: z.string().describe('What happens, and how to change it.'),
});

export const isolationSchema = z.object({
  isStrict: z.boolean().describe('If it is not, the notices say what would happen.'),
  notices: z.array(noticeSchema),
});

export type IsolationNotice = z.infer<typeof noticeSchema>;
export type Isolation = z.infer<typeof isolationSchema>;
