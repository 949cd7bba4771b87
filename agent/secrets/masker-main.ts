// A process that masks the secrets of one replica in some texts, and ends (masking.ts). Request and response are JSON on its standard streams.

import { json } from 'node:stream/consumers';
import { mask } from './mask.ts';
import type { MaskingRequest } from './masking.ts';
import { openAll } from './opened.ts';

const request = (await json(process.stdin)) as MaskingRequest;
process.stdout.write(JSON.stringify(maskAll(request)));

function maskAll({ texts, ...sealed }: MaskingRequest): readonly string[] | null {
  let secrets: readonly Buffer[];
  try {
    secrets = Object.keys(sealed.used.versions).map(openAll(sealed));
  } catch {
    return null;
  }
  return texts.map((text) => mask(text, secrets));
}
