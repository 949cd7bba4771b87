// Reads restic's error output. Only restic 0.17 and later have exit codes for the causes of a failure. The wording differs between
// versions and kinds of targets, so it only improves messages, or makes orion more cautious.

type Cause = 'password' | 'unreachable' | 'missing' | 'locked';

export interface Failure {
  readonly cause: Cause | undefined;
  /** Its last distinct lines, without secrets. */
  readonly detail: string;
}

const detailCharsMax = 1_000;

const causes: readonly (readonly [Cause, RegExp])[] = [
  ['password', /wrong password/],
  ['unreachable', /dial tcp|no such host|connection refused|unable to start the sftp session/i],
  ['unreachable', /i\/o timeout|handshake timeout|timeout awaiting|deadline exceeded|connection timed out/i],
  ['missing', /unable to open config file.*(does not exist|doesn't exist|no such file|not ?found)/i],
  ['missing', /repository does not exist|Stat\(<config\/>\).*bucket does not exist/],
  ['locked', /already locked/],
];

const exitCodes: Readonly<Record<number, Cause>> = { 10: 'missing', 11: 'locked', 12: 'password' };

/** A function of a Go stack trace, with its file on the next line. */
const stackFrame = /^.*\n\t.*\.(go|s):\d+.*$/gm;

export const isRetrying = (output: string): boolean => output.includes(' returned error, retrying after ');

export function failureIn(
  output: string,
  secrets: readonly string[],
  exitCode: number | null = null,
): Failure {
  const masked = (text: string): string => secrets.reduce((rest, one) => rest.replaceAll(one, '***'), text);
  const lines = output
    .split('\n')
    .map((line) => messageIn(line) ?? line)
    .join('\n')
    .replaceAll(stackFrame, '')
    .split('\n')
    .map((line) => masked(line.replace(/^Fatal: |^.* returned error, retrying after \S+ /, '')).trim())
    .filter((line) => line !== '');
  const hint = lines.indexOf('Is there a repository at the following location?');
  return {
    cause: exitCodes[exitCode ?? 0] ?? causes.find(([, pattern]) => pattern.test(output))?.[0],
    detail: [...new Set(hint === -1 ? lines : lines.slice(0, hint))]
      .slice(-3)
      .join('; ')
      .slice(0, detailCharsMax),
  };
}

/**
 * Recognizes a restore whose only errors are labels that SELinux has kept. restic 0.17 tries to remove each attribute that the backup
 * lacks, and has no option against that. It still restores the other metadata of such a file.
 */
export class KeptLabels {
  #labels = 0;
  #errors: number | undefined;

  /** Takes each line of the error output. */
  onLine(line: string): void {
    if (/ xattr\.LRemove .* security\.selinux: permission denied$/.test(line)) this.#labels += 1;
    const total = /^Fatal: There were (\d+) errors$/.exec(line)?.[1];
    if (total !== undefined) this.#errors = Number(total);
  }

  get areAllErrors(): boolean {
    return this.#errors === this.#labels;
  }
}

/** Current versions write their errors as JSON. */
function messageIn(line: string): string | undefined {
  try {
    const { message, error } = JSON.parse(line) as { message?: string; error?: { message?: string } };
    return message ?? error?.message;
  } catch {
    return undefined;
  }
}
