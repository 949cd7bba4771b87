// The login and the query of a URL may be credentials that orion does not know as secrets.

/** Replaces them in every URL of `text`. */
export const withoutUrlCredentials = (text: string): string =>
  text.replaceAll(/:\/\/[^\s"]+/g, (url) => url.replace(/^:\/\/[^/]*@/, '://***@').replace(/\?.+/, '?***'));
