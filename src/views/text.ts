// Formats text for a terminal: control characters in data are neutralised, and columns align in any script. The CLI's own text is ASCII,
// because the locale may lack UTF-8.

/** Control characters (C0, DEL, C1), line separators and bidirectional controls. */
const unprintable = /[\p{Cc}\u2028\u2029\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu;

/** Combining marks and invisible format characters. */
const zeroWidth = /^[\p{Mn}\p{Me}\p{Cf}]$/u;

/** Characters drawn two cells wide: Hangul, CJK, full-width forms, emoji. */
const doubleWidth =
  /^[\u1100-\u115f\u2e80-\u303e\u3041-\ua4cf\ua960-\ua97c\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff00-\uff60\uffe0-\uffe6\u{20000}-\u{3fffd}\p{Emoji_Presentation}]$/u;

/** `text` with everything that would move the cursor or colour the terminal replaced by a space. */
export function printable(text: string): string {
  return text.replace(unprintable, ' ');
}

/** `text` with the same characters written as in JSON, `\u001b`. Tabs and line ends stay. */
export function escaped(text: string): string {
  return text
    .replaceAll('\r\n', '\n')
    .replace(unprintable, (one) =>
      one === '\n' || one === '\t' ? one : `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`,
    );
}

/** How many terminal cells `text` takes. */
export function widthOf(text: string): number {
  if (/^[ -~]*$/.test(text)) return text.length;
  let width = 0;
  for (const character of text) {
    width += zeroWidth.test(character) ? 0 : doubleWidth.test(character) ? 2 : 1;
  }
  return width;
}

/** Truncates `text` with dots to at most `cells`, which must be at least 1. */
export function clipped(text: string, cells: number): string {
  if (widthOf(text) <= cells) return text;
  const dots = '...'.slice(0, Math.max(1, cells - 1));
  let short = '';
  let width = dots.length;
  for (const character of text) {
    width += widthOf(character);
    if (width > cells) break;
    short += character;
  }
  return short + dots;
}

/** Whole seconds, minutes, hours or days, the largest that fits: `42s`, `3m`, `7h`, `12d`; clocks may differ, so never below 0. */
export function ageOf(timestamp: string, nowMs: number): string {
  const seconds = Math.max(0, Math.floor((nowMs - Date.parse(timestamp)) / 1_000));
  if (seconds < 120) return `${seconds}s`;
  if (seconds < 120 * 60) return `${Math.floor(seconds / 60)}m`;
  if (seconds < 48 * 3_600) return `${Math.floor(seconds / 3_600)}h`;
  return `${Math.floor(seconds / 86_400)}d`;
}

/** `in 8m`, or `now`, until `timestamp`. */
export function untilText(timestamp: string, nowMs: number): string {
  const timeMs = Date.parse(timestamp);
  return timeMs <= nowMs ? 'now' : `in ${ageOf(new Date(nowMs).toISOString(), timeMs)}`;
}

/** Formats a duration, such as `0.4s`, `3m12s` or `2h5m`. Empty if there is none. */
export function formatDuration(seconds: number | undefined): string {
  if (seconds === undefined) return '';
  if (seconds < 60) return `${Number(seconds.toFixed(1))}s`;
  const minutes = Math.floor(seconds / 60);
  return minutes < 60
    ? `${minutes}m${Math.floor(seconds % 60)}s`
    : `${Math.floor(minutes / 60)}h${minutes % 60}m`;
}

/** Formats a size with a binary unit and at most one decimal: `512B`, `1.5Ki`, `3.9Gi`. */
export function formatBytes(bytes: number): string {
  const units = ['B', 'Ki', 'Mi', 'Gi', 'Ti'];
  let value = bytes;
  let unit = 0;
  while (value >= 1024 && unit < units.length - 1) {
    value /= 1024;
    unit += 1;
  }
  return `${Number(value.toFixed(1))}${units[unit]}`;
}

/** CPU cores with at most two decimals: `0.25`. */
export const coresOf = (cores: number): string => String(Number(cores.toFixed(2)));
