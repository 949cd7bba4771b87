// Text for a POSIX shell.

/** A word that the shell takes byte for byte. */
export const quote = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;
