// The size of a text, for code that also runs in browsers. Node counts without making a copy.

export const utf8Bytes = (text: string): number =>
  globalThis.Buffer?.byteLength(text) ?? new TextEncoder().encode(text).length;
