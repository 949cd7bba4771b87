// The schema of a route, stored and in manifests: which service gets the requests for a host and a path, and how.

import { z } from 'zod';
import { nameSchema } from '../name-schema.ts';
import { modelNamesSchema } from '../services/model-schema.ts';

/** How the proxy verifies the server of an `https` URL. */
const verification = {
  verify: z.literal(false).optional().describe('false: accepts any certificate from `url`.'),
  ca: z.string().optional().describe('PEM of the CAs to trust for `url`. Absent: the public CAs.'),
};

export const forwardAuthSchema = z.strictObject({
  service: nameSchema.optional().describe('The service that decides. Exactly one of `service` and `url`.'),
  port: nameSchema.optional().describe('Name of its port. Absent: its first.'),
  url: z.string().optional().describe('A server outside the cluster that decides.'),
  ...verification,
  path: z.string().optional().describe('Path and query to request. Absent: those of `url`, or /.'),
  copyHeaders: z
    .array(z.string())
    .optional()
    .describe('Headers to copy from its response to the request. Clients cannot set them.'),
});

/** An absent option has no effect. */
export const routeSpecSchema = z.strictObject({
  host: z
    .string()
    .optional()
    .describe(
      'Host name, such as shop.example.org or *.example.org. Absent: every host that no other route names.',
    ),
  path: z
    .string()
    .describe('Requests for this path and everything below it. The longest path takes precedence.'),
  service: nameSchema
    .optional()
    .describe(
      'The service that gets the requests. Exactly one of `service`, `url`, `models`, `dashboard` and `redirect`.',
    ),
  port: nameSchema.optional().describe('Name of its port. Absent: its first.'),
  url: z
    .string()
    .optional()
    .describe('A server outside the cluster that gets the requests, such as https://192.168.1.5:8006.'),
  ...verification,
  models: z
    .union([z.literal('*'), modelNamesSchema.min(1)], { error: 'must be "*" or a list of model names' })
    .optional()
    .describe('Serves the OpenAI-compatible endpoint for these models, or for all with "*".'),
  public: z.literal(true).optional().describe('Clients of `models` need no token in a secure cluster.'),
  dashboard: z.literal(true).optional().describe('Serves the API and the dashboard under this host.'),
  tls: z
    .string()
    .describe(
      'auto: a certificate that the cluster gets and renews; off: plain HTTP; or the name of a certificate.',
    ),
  strip: z.literal(true).optional().describe('Removes the `path` prefix before forwarding the request.'),
  redirect: z.string().optional().describe('URL to redirect clients to.'),
  headers: z
    .record(z.string(), z.string())
    .optional()
    .describe('Headers to set on every response. An empty value removes one that the service sends.'),
  requestHeaders: z
    .record(z.string(), z.string())
    .optional()
    .describe(
      'Headers that the service gets with every request. An empty value removes one that the client sends.',
    ),
  auth: nameSchema
    .optional()
    .describe(
      'Name of a secret with lines USER:PASSWORD: only these users are admitted (HTTP basic authentication).',
    ),
  forwardAuth: forwardAuthSchema
    .optional()
    .describe('Asks an authentication server about each request. Only a 2xx response admits it.'),
  allow: z
    .array(z.string())
    .min(1)
    .optional()
    .describe('Allowed client addresses, such as 10.0.0.0/8; others are refused.'),
  bodyMax: z.int().min(0).optional().describe('Maximum size of a request body, in bytes. Absent: no limit.'),
  timeoutSeconds: z
    .int()
    .min(1)
    .max(86_400)
    .optional()
    .describe(
      'How long the service may send nothing. Absent: 60. WebSockets and event streams may be silent for longer.',
    ),
  sticky: z
    .literal(true)
    .optional()
    .describe('A client stays with one replica, by a cookie, while that is ready.'),
  compress: z.literal(true).optional().describe('Compresses text responses for clients that accept it.'),
  canary: z
    .strictObject({
      service: nameSchema.describe('The other service.'),
      percent: z.int().min(0).max(100).describe('Its share of the clients.'),
    })
    .optional()
    .describe('Another service that gets a part of the clients.'),
  errorPage: z.string().optional().describe('HTML to send when no replica responds.'),
  maintenance: z.literal(true).optional().describe('Responds to every request with 503 and `errorPage`.'),
});

export type RouteSpec = z.infer<typeof routeSpecSchema>;

/** Default number of seconds for which a service may be silent. */
export const routeTimeoutSeconds = 60;
