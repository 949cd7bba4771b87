// The routes that upload and delete certificates, and replace the local CAs. No response contains a private key.

import type { Clock } from '../../lib/clock.ts';
import { OrionError } from '../../lib/errors.ts';
import { parseFields } from '../../model/documents/parse-fields.ts';
import { namePattern, nameRule } from '../../model/names.ts';
import { certificateSecret } from '../../model/security/own-secrets.ts';
import { keepsNoSecrets } from '../../model/security/security.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { invalid } from '../../server/api/request.ts';
import { handleDeletion } from '../../server/api/resources/writing.ts';
import { deletion, replacement } from '../../server/api/spec/object-writes.ts';
import { idempotencyKey, nothing, type Spec, submitting } from '../../server/api/spec/route.ts';
import { readCertificateFiles } from './certificate-files.ts';
import { certificateBodySchema } from './schema.ts';

/** Keywords of a route's `tls`, which cannot be names. */
const reserved = new Set(['auto', 'off']);

export const certificateSpec = {
  put: replacement('Certificate', 'CertificateBody', {
    summary: 'Upload a certificate',
    description: 'Routes refer to it in `tls`. Its private key cannot be read back.',
  }),
  delete: deletion('Certificate', {
    linked: true,
    summary: 'Delete a certificate that no route uses',
    description: 'If a route with `tls: auto` needs it, it is ordered again.',
  }),
  dropLocalCas: {
    method: 'delete',
    path: '/api/security/local-authorities',
    access: 'admin',
    tag: 'certificates',
    summary: 'Replace the CAs for local names',
    description: 'Their certificates are deleted too. New CAs sign those that routes need.',
    headers: [idempotencyKey],
    responses: { 204: nothing('the cluster no longer has their keys') },
    errors: submitting,
  },
} as const satisfies Spec;

export const certificateRoutes = (clock: Clock): readonly Handler[] => [
  handleDeletion(certificateSpec.delete, 'certificate.delete'),
  handle(certificateSpec.dropLocalCas, async ({ reply, readPreconditions, commit }) => {
    readPreconditions(); // It refuses all.
    await commit({ kind: 'certificate.dropLocalCas' });
    return reply.code(204).send();
  }),
  handle(certificateSpec.put, async ({ context, params: { name }, readPreconditions, readFields, write }) => {
    const fields = await readFields();
    if (!namePattern.test(name)) throw invalid([{ path: 'metadata.name', message: nameRule }]);
    if (reserved.has(name)) {
      const message = `\`tls: ${name}\` is a keyword in routes: choose another name`;
      throw invalid([{ path: 'metadata.name', message }]);
    }
    const preconditions = readPreconditions();
    const files = parseFields(certificateBodySchema, fields);
    const { mode } = context.registrar.status();
    if (mode !== 'locked') throw new OrionError('CONFLICT', keepsNoSecrets(mode));
    const { privateKey, ...facts } = readCertificateFiles(files, clock.wallMs());
    const sealed = context.registrar.sealSecret(certificateSecret(name), Buffer.from(privateKey));
    return write({ kind: 'certificate.put', name, ...facts, sealed, ...preconditions });
  }),
];
