// Limits of the login through OpenID Connect, each named with its unit.

import { KiB } from '../../lib/limits.ts';

export const oidcLimits = {
  /** Time for the user to log in at the provider. */
  flowMs: 900_000,
  /** Time for all requests to the provider in one step of a login. */
  providerMs: 10_000,
  /** Time that the second step waits for a leader. It outlasts an election, since the user has already typed a password. */
  leaderMs: 5_000,
  /** One response of the provider. */
  responseBytesMax: 256 * KiB,
  /** The body of a request, which anyone can send. */
  bodyCharsMax: 8 * KiB,
  /** Steps that wait for the provider, on one peer and from one address. The next gets RATE_LIMITED. */
  stepsMax: 32,
  stepsPerClientMax: 4,
  /** A subject, by the standard. A longer one gets no role by email. */
  subjectCharsMax: 255,
  /** The name of a user in the audit. */
  nameCharsMax: 100,
  /** A text of the provider in a refusal. */
  quotedCharsMax: 300,
} as const;
