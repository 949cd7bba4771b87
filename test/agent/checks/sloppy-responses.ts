// Responses with the status 200 that curl accepts. The server closes the connection after each.

const ok = 'HTTP/1.1 200 OK\r\n';

export const sloppyResponses: readonly (readonly [fault: string, response: string])[] = [
  ['bare line feeds', 'HTTP/1.0 200 OK\nContent-Type: text/html\n\nready'],
  ['mixed line ends', `${ok}A: b\n\r\n`],
  ['no reason', 'HTTP/1.1 200\r\n\r\n'],
  ['spaces in the status line', 'HTTP/1.1  200  OK \r\n\r\n'],
  ['another version', 'HTTP/2 200\r\n\r\n'],
  ['a space before a colon', `${ok}Content-Type : text/html\r\n\r\n`],
  ['odd characters', `${ok}X (y)/\xE4: \x01\x7F\xFF\r\n\r\n`],
  ['a folded header', `${ok}A: b\r\n c\r\n\r\n`],
  ['two lengths', `${ok}Content-Length: 2\r\nContent-Length: 2\r\n\r\nok`],
  ['a length and chunks', `${ok}Content-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n`],
  ['large headers', `${ok}${`Set-Cookie: a=${'b'.repeat(90_000)}\r\n`.repeat(3)}\r\n`],
  ['bytes after the body', `${ok}Content-Length: 2\r\n\r\nok and more`],
  ['informational heads', `HTTP/1.1 100 Continue\n\nHTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n${ok}\r\n`],
  ['no end of the head', `${ok}Server: tiny\r\n`],
];
