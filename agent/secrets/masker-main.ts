// A short-lived process that masks the secrets of replicas in some texts (masking.ts). Request and response are JSON on its
// standard streams.

import { readFileSync } from 'node:fs';
import type { Credentials } from '../../src/platform/pki/credentials.ts';
import { openSecret } from '../../src/platform/pki/secrets.ts';
import { serveHelper } from '../../src/platform/process/serve-helper.ts';
import { maskerOf } from './mask.ts';
import type { MaskingRequest } from './masking.ts';

await serveHelper((request: MaskingRequest) => {
  const opened = open(request);
  const { texts, passwords = [], publicTexts } = request;
  const mask = opened && maskerOf([...opened, ...passwords.map((one) => Buffer.from(one))], publicTexts);
  return JSON.stringify(mask && texts.map(mask));
});

/** Null if one cannot be opened. Of a version that is listed twice, the later entry is sealed to the newer key of the agent. */
function open({ credentials, secrets }: MaskingRequest): readonly Buffer[] | null {
  if (secrets.length === 0) return [];
  try {
    const { box } = JSON.parse(readFileSync(credentials, 'utf8')) as Credentials;
    const byVersion = new Map(secrets.map((entry) => [`${entry[0]} ${entry[1].version}`, entry]));
    return Array.from(byVersion.values(), ([name, secret]) => openSecret(name, secret, box));
  } catch {
    return null;
  }
}
