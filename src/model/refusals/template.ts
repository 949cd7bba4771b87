// How a table words the reasons of refusals. The core has one table (core.ts), and a feature has its own in `refusals` of its schema.ts.
//
// The name of a reason and the order of its parameters are stored, so they never change. Its wording may change in any release.

/** A parameter for which apply passes another reason, and the template receives its text. */
export type Phrase = string & { readonly __brand: 'Phrase' };

/** The parameters are strings, numbers and phrases. None is optional, and a list is a rest parameter. */
export type Template = (...params: never) => string;

/** Turns a kind such as `BackupTarget` into `backup target`. */
export const toNoun = (kind: string): string => kind.replaceAll(/\B[A-Z]/g, ' $&').toLowerCase();
