// A process that issues one certificate: the order comes on standard input, and the certificate goes to standard output.

import { serveHelper } from '../process/serve-helper.ts';
import { issueHere } from './certificate.ts';

await serveHelper(issueHere);
