// Manifests for people: without what applies anyway.

import { isDeepStrictEqual } from 'node:util';
import { manifestServiceSchema } from '../protocol/manifest-schema.ts';
import { isRaw, type Raw } from '../protocol/raw.ts';

/** `service`, as a manifest has it, without fields that stand at their defaults. */
export function briefService(service: Raw): Raw {
  const least = { name: 'web', path: '/', runtime: 'command', command: ['true'] };
  const {
    name: _name,
    path: _path,
    runtime: _runtime,
    command: _command,
    ...defaults
  } = manifestServiceSchema.parse(least);
  return brief(service, defaults);
}

function brief(value: Raw, defaults: Raw): Raw {
  return Object.fromEntries(
    Object.entries(value).flatMap(([key, one]) => {
      const usual = defaults[key];
      if (isDeepStrictEqual(one, usual)) return [];
      return [[key, isRaw(one) && isRaw(usual) ? brief(one, usual) : one]];
    }),
  );
}
