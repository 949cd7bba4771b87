// The options of a WebAssembly component that serves HTTP.

import { z } from 'zod';

const hostSchema = z
  .string()
  .max(260)
  .regex(
    /^(\*|(\*\.)?[a-z0-9-]+(\.[a-z0-9-]+)*(:[1-9]\d{0,4})?)$/,
    'expected a lowercase host without scheme or path, such as api.example.com, *.example.com, 10.0.0.5:8080 or *',
  );

export const wasmSchema = z.strictObject({
  timeoutSeconds: z
    .int()
    .min(1)
    .max(3_600)
    .optional()
    .describe('Time after which a request is stopped, with status 504. Default: 30.'),
  allowHosts: z
    .array(hostSchema)
    .max(64)
    .optional()
    .describe(
      'Hosts that it may send HTTP requests to: HOST, HOST:PORT, *.DOMAIN, SERVICE.orion, or * for all. Default: none.',
    ),
});
