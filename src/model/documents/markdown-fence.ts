// The Markdown fence that is copied along with an example, in YAML as in TOML. Loads without a parser.

/** A line that opens or closes a code block of Markdown. */
export const fenceLine = /^[ \t]*(?:```|~~~).*/m;
export const fenceMessage = 'a Markdown code fence was copied along: remove this line';
