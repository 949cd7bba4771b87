// All middleware. Request hooks and response hooks both run from top to bottom.

import { allow } from './allow.ts';
import { basicAuth } from './basic-auth.ts';
import { bodyLimit } from './body-limit.ts';
import { canary } from './canary.ts';
import { compress } from './compress.ts';
import { forwardAuth } from './forward-auth.ts';
import { httpsRedirect } from './https-redirect.ts';
import { loopGuard } from './loop-guard.ts';
import { maintenance } from './maintenance.ts';
import type { Middleware } from './middleware.ts';
import { modelOrigins } from './model-origins.ts';
import { models } from './models.ts';
import { redirect } from './redirect.ts';
import { requestHeaders } from './request-headers.ts';
import { responseHeaders } from './response-headers.ts';
import { sticky } from './sticky.ts';
import { strip } from './strip.ts';

export const middleware: readonly Middleware[] = [
  httpsRedirect, // first, so that no password is requested over plain HTTP
  allow,
  basicAuth,
  loopGuard,
  forwardAuth,
  modelOrigins, // before maintenance, so that browsers can read that response
  maintenance,
  bodyLimit,
  redirect, // after access control, which also protects the target URL
  strip,
  requestHeaders,
  compress, // before responseHeaders: it decides by the replica's own headers
  responseHeaders, // before the cookies, which it must not remove
  canary,
  sticky,
  models, // last: it responds
];
