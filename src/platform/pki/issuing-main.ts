// A process that issues one certificate: the order comes on standard input, and the certificate goes to standard output.

import { text } from 'node:stream/consumers';
import { issueHere } from './certificate.ts';
import type { CertificateOrder } from './issuing.ts';

process.stdout.write(await issueHere(JSON.parse(await text(process.stdin)) as CertificateOrder));
