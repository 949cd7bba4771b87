// Container images that `orion start` runs.

import { portOfImage, shortNameOf } from '../../importing/image-ports.ts';
import { nameFrom } from '../../model/names.ts';
import type { Program } from './program.ts';

/** `nginx`, `ghcr.io/me/web:3`, `localhost:5000/web@sha256:…`. */
const pattern =
  /^(?:[\w.-]+(?::\d+)?\/)?[a-z0-9]+(?:[._/-]+[a-z0-9]+)*(?::[\w][\w.-]{0,127})?(?:@sha256:[0-9a-f]{64})?$/;

/** Undefined if `text` is not an image name, or is more likely a file name. */
export function imageProgram(text: string): Program | undefined {
  const isFile =
    /^[./~]/.test(text) || /^[^/:]+\.(?:[cm]?[jt]s|py|sh|rb|php|html?|ya?ml|json|toml|wasm)$/.test(text);
  if (isFile || !pattern.test(text)) return undefined;
  return {
    name: nameFrom(shortNameOf(text)),
    fields: { image: text },
    description: `the image ${text}${/[:/@]/.test(text) ? '' : ', since there is no service or file of that name'}`,
    port: portOfImage(text),
    notes: [],
  };
}
