// Node parses the certificates in NODE_EXTRA_CA_CERTS at every start, which can triple the cost of a start. Tests start thousands of
// processes that reach only loopback, so they go without. npm may need those authorities for its registry.

const { NODE_EXTRA_CA_CERTS: own, ORION_TEST_CA_CERTS: keptAside } = process.env;
const file = keptAside ?? own ?? '';

/** Variables for the processes of tests. */
export const withoutAuthorities = { NODE_EXTRA_CA_CERTS: '', ORION_TEST_CA_CERTS: file } as const;

/** Variables for npm, in a test. */
export const withAuthorities = { NODE_EXTRA_CA_CERTS: file } as const;
