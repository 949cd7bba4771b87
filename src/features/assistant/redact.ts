// Removes what may hold credentials from the state, before it becomes text for a model.
//
// R1. Program output that is quoted in the state is never used: an agent of an earlier release may have stored it unmasked, and the
//     state does not record that. Output comes only from agents that mask it on request (logs.ts).
// R2. Only listed fields of a spec are shown. Variables, commands, headers and hooks often have passwords in plain text.

import type { OrionObject } from '../../model/objects.ts';
import { lastLinesHeading } from '../../model/services/replica.ts';

/** R1. Every release puts output after this phrase, or after the first line of a message. */
export const withoutQuote = (message: string): string => message.replace(/(;? it wrote last:|\n)[^]*/, '');

/** Without it, a diagnosis would say that the program wrote nothing. */
const placeholder = '(see the log)';

/** Removes the program output that an object quotes, which may be unmasked (R1). */
export function withoutOutput<T extends OrionObject>(object: T): T {
  const status = JSON.stringify(object.status, (key, value: unknown) => {
    if (key === 'lastLines') return [placeholder];
    if (typeof value !== 'string') return value;
    return withoutQuote(value) + (value.includes(lastLinesHeading) ? lastLinesHeading + placeholder : '');
  });
  return { ...object, status: JSON.parse(status) as T['status'] };
}

const shownFields = new Set(
  `replicas stopped runtime image ports resources scale placement dependsOn restartWith restart app model schedule job service node index revision
   desired host hosts path models public drain metric above below forSeconds severity alert subject until`.split(
    /\s+/,
  ),
);

/** Keeps only the listed fields of a spec, since others often have passwords (R2). */
export const shownSpec = ({ spec }: OrionObject): object =>
  Object.fromEntries(Object.entries(spec).filter(([field]) => shownFields.has(field)));

/** The login and the query of a URL may be credentials that orion does not know as secrets. */
export const withoutUrlCredentials = (line: string): string =>
  line.replaceAll(/:\/\/[^\s"]+/g, (url) => url.replace(/^:\/\/[^/]*@/, '://***@').replace(/\?.+/, '?***'));
