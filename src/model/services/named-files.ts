// Named files: large read-only files of a service, such as model weights. Nodes store them by digest; peers know only the digests.

export const namedFileLimits = {
  perServiceMax: 32,
  perNodeMax: 256,
  urlCharsMax: 4_096,
  /** Nodes that keep an uploaded file, which no origin can replace. */
  uploadCopies: 2,
} as const;

const reference = /\$\$\{files\.|\$\{files\.([^}]{0,64})\}/g;

/** The names in each `${files.NAME}` of `text`. */
export const fileNamesIn = (text: string): readonly string[] =>
  [...text.matchAll(reference)].flatMap(([, name]) => name ?? []);

/** Replaces `${files.NAME}` with its path, and `$${files.` with `${files.`. */
export const expandFiles = (text: string, paths: ReadonlyMap<string, string>): string =>
  text.replaceAll(reference, (whole, name: string | undefined) =>
    name === undefined ? whole.slice(1) : (paths.get(name) ?? whole),
  );
