// Gives each address of a host the time that a distant server needs. Every file that opens connections imports this one for its
// effect, which covers the whole thread, including libraries (test/tidy.test.ts).
//
// Node tries the addresses of a name in turn, and abandons each but the last after 250 ms. So a distant server is out of reach if its
// last address is unreachable, such as one of IPv6 in a network without it.

import { getDefaultAutoSelectFamilyAttemptTimeout, setDefaultAutoSelectFamilyAttemptTimeout } from 'node:net';

/**
 * Covers one lost SYN, which is sent again after 1 s, and a slow round trip. Why not more: if the first address is silent, the second
 * must still connect within the 2 s that peers and proxies allow.
 */
const addressAttemptMs = 1_500;

// A user may have chosen more with an option of Node.
setDefaultAutoSelectFamilyAttemptTimeout(
  Math.max(addressAttemptMs, getDefaultAutoSelectFamilyAttemptTimeout()),
);
