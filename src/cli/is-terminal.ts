// Distinguishes terminals from files and pipes.

/** Whether a person is at the other end of `stream`, and not a file or a pipe. */
export function isTerminal(stream: object): boolean {
  return 'isTTY' in stream && stream.isTTY === true;
}
