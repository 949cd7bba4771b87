// A short-lived process that masks one replica's secrets in some texts (masking.ts). Request and response are JSON on its
// standard streams.

import { readFileSync } from 'node:fs';
import type { Credentials } from '../../src/platform/pki/credentials.ts';
import { openSecret } from '../../src/platform/pki/secrets.ts';
import { serveHelper } from '../../src/platform/process/serve-helper.ts';
import { mask } from './mask.ts';
import type { MaskingRequest } from './masking.ts';

await serveHelper((request: MaskingRequest) => {
  const opened = open(request);
  return JSON.stringify(opened && request.texts.map((text) => mask(text, opened, request.publicTexts)));
});

/** Null if one cannot be opened. Of a version that is listed twice, the later entry is sealed to the newer key of the agent. */
function open({ credentials, secrets }: MaskingRequest): readonly Buffer[] | null {
  try {
    const { box } = JSON.parse(readFileSync(credentials, 'utf8')) as Credentials;
    const byVersion = new Map(secrets.map((entry) => [entry[1].version, entry]));
    return Array.from(byVersion.values(), ([name, secret]) => openSecret(name, secret, box));
  } catch {
    return null;
  }
}
