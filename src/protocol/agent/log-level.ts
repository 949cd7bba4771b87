// Reads the severity of a JSON log line, in the formats of pino, bunyan, winston and loggers that write `severity`.

export const logLevels = ['trace', 'debug', 'info', 'warn', 'error', 'fatal'] as const;

export type LogLevel = (typeof logLevels)[number];

/** Others than those of `logLevels`: of syslog, Google Cloud, winston and Python. */
const names: Readonly<Record<string, LogLevel>> = {
  silly: 'trace',
  verbose: 'debug',
  default: 'info',
  http: 'info',
  information: 'info',
  notice: 'info',
  warning: 'warn',
  err: 'error',
  critical: 'fatal',
  crit: 'fatal',
  alert: 'fatal',
  emergency: 'fatal',
  emerg: 'fatal',
  panic: 'fatal',
};

/** Undefined for a line that is no JSON object, or names no level. */
export function levelOf(line: string): LogLevel | undefined {
  if (!/^\s*\{/.test(line)) return undefined;
  const { level, severity } = fieldsOf(line);
  return levelFrom(level) ?? levelFrom(severity);
}

export const isAtLeast = (level: LogLevel, least: LogLevel): boolean =>
  logLevels.indexOf(level) >= logLevels.indexOf(least);

function fieldsOf(line: string): { readonly level?: unknown; readonly severity?: unknown } {
  try {
    return JSON.parse(line) as object;
  } catch {
    // A long line was cut; these fields come first.
    const [, key = '', name, number] =
      /"(level|severity)"\s*:\s*(?:"([^"\\]{1,16})"|(\d{1,3})\b)/.exec(line) ?? [];
    return { [key]: name ?? (number === undefined ? undefined : Number(number)) };
  }
}

function levelFrom(value: unknown): LogLevel | undefined {
  if (typeof value === 'number') {
    // 10, 20, ... 60; what lies between belongs to the one below.
    return value >= 10 ? logLevels[Math.min(Math.floor(value / 10), logLevels.length) - 1] : undefined;
  }
  if (typeof value !== 'string') return undefined;
  const name = value.toLowerCase();
  return logLevels.find((level) => level === name) ?? (Object.hasOwn(names, name) ? names[name] : undefined);
}
