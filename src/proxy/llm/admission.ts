// The port through which the gateway (gateway.ts) checks a client's key and limits, and reports what the client used.

import type { ModelError } from './errors.ts';

/** `key`: a route that needs one in a secure cluster. `public`: a route that does not. `api`: the API has authorised the request. */
export type Access = 'key' | 'public' | 'api';

export interface Admission {
  /** Runs before the body is read. `header` takes a name in lower case. */
  identify(access: Access, header: (name: string) => string | undefined): Caller | ModelError;
}

export interface Caller {
  /** Its key lists the models that it may use. */
  readonly isRestricted: boolean;
  /** Other models are neither listed nor found, and are skipped as fallbacks. */
  mayUse(model: string): boolean;
  /** Runs once for each request to a known model, before that model is woken. */
  admit(request: AdmittedRequest): Meter | ModelError;
}

export interface AdmittedRequest {
  readonly model: string;
  readonly bodyBytes: number;
  /** The gateway added `stream_options.include_usage`, so the client does not expect the event with the usage. */
  readonly isUsageAdded: boolean;
}

export interface Meter {
  /** A server has the request. Runs again for each retry and fallback. */
  onSent(model: string): void;
  /** The response that the client gets. Runs at most once, and not for the gateway's own errors. */
  onHead(status: number, contentType: string | undefined): void;
  /** Takes uncompressed bytes, and returns those for the client. Only an event stream may be changed. */
  onBody(data: Buffer, isLast: boolean): Buffer;
  /** Runs exactly once, however the request ends. */
  onEnd(): void;
}
