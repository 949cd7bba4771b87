// The Markdown fence that is copied along with an example, in YAML as in TOML. Loads without a parser.

export const fenceLine = /^[ \t]*(?:```|~~~).*/m;
export const fenceMessage = 'a Markdown code fence was copied along: remove this line';
