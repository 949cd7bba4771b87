// Removes ANSI escape sequences in linear time. Node's `stripVTControlCharacters` takes quadratic time, and strangers choose parts of logs.

// oxlint-disable-next-line no-control-regex
const escapes = /\u001b(?:\[[0-9;?]*[ -/]*[@-~]|\][^\u0007\u001b]*(?:\u0007|\u001b\\)|[()][0-~]|[@-_])/g;

/** `text` without colours and other escape sequences. */
export const withoutEscapes = (text: string): string => text.replaceAll(escapes, '');
