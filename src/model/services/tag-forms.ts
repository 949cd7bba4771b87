// Reads the version in the tag of an image, and tells releases from variants. Loads without zod.
//
// A tag is a prefix, a version and a suffix: `release-` `5.1.4` `-alpine`. Its form is what the tags of later releases repeat.
// Build numbers and commits change with each release, so the form leaves them out. Any other number names a variant, such as
// `-pg17`, `-alpine3.20` or Node-RED's `-22`.
//
// Why not a library for semantic versions: tags have any count of numbers, and most suffixes are not prereleases.

export type Version = readonly number[];

export interface ParsedTag {
  readonly prefix: string;
  /** The version as the tag writes it. */
  readonly text: string;
  readonly suffix: string;
  readonly version: Version;
  /** Rises from alpha over beta and rc to a release. */
  readonly stage: number;
  /** Orders the tags of one version and stage. */
  readonly builds: Version;
  readonly form: string;
}

const stages = ['alpha', 'beta', 'rc'];

/** Such as 20240502, perhaps with a time. */
const timestamp = String.raw`20\d\d[01]\d[0-3]\d\d{0,6}(?![\da-z])`;
const commit = String.raw`(?!${timestamp})[\da-f]{7,64}(?![\da-z])`;
/** Such as 2024-05-02, 2024-05-02T11-33-47 or 2024w18. */
const date = String.raw`20\d\d(?:-\d\d-\d\d(?:T\d\d-\d\d-\d\d)?|w\d\d)`;
const dotted = String.raw`\d{1,14}(?:\.\d{1,14})*`;

/** The version is the first number that begins a word. So it is 0.3 in `pg16-v0.3`, and `alpine3.20` has none. */
const tagPattern = new RegExp(
  String.raw`^((?:.*?(?:[-_]|\D\.))??(?!${commit})[vVbr]?)(${date}|${dotted})(.*)$`,
);
const prereleasePattern = new RegExp(String.raw`^[-.]?(${stages.join('|')})[-.]?(\d{1,6})(?![\da-z])`, 'i');
const buildPattern = new RegExp(
  [
    String.raw`(?<=[-_.]g?)${commit}`,
    String.raw`(?<=[-_.])(${timestamp}|${date})`,
    String.raw`(?<=[-_.](?:ls|r|b|p|rev|build|patch|hotfix)-?)(\d{1,9})(?![\da-z])`,
    String.raw`(?<=-[a-z]+\.v?)(${dotted})(?![\da-z])`,
    // Two digits after the version usually name a runtime.
    String.raw`(?<=^[-_])(\d|\d{3,6})(?![\da-z.])`,
  ].join('|'),
  'g',
);

/** Undefined for a tag without a version, such as `latest` or a commit. */
export function parseTag(tag: string): ParsedTag | undefined {
  const [, prefix = '', text, suffix = ''] = tagPattern.exec(tag) ?? [];
  if (text === undefined) return undefined;
  const version = numbersIn(text);
  const [prerelease = '', stage, count = ''] = prereleasePattern.exec(suffix) ?? [];
  const rest = suffix.slice(prerelease.length);
  const builds = [...rest.matchAll(buildPattern)].flatMap((match) => numbersIn(match.slice(1).join('')));
  return {
    prefix,
    text,
    suffix,
    version,
    stage: stage === undefined ? stages.length : stages.indexOf(stage.toLowerCase()),
    builds: [...numbersIn(count), ...builds],
    form: [prefix, schemeOf(version), rest.replace(buildPattern, '#')].join(' '),
  };
}

/** Many repositories also tag their snapshots with dates, which would be above every release. */
function schemeOf([first = 0]: Version): string {
  if (first >= 20_000_000) return 'timestamp';
  return first >= 2_000 && first < 2_100 ? 'year' : 'count';
}

export const numbersIn = (text: string): Version => (text.match(/\d+/g) ?? []).map(Number);

/** Compares the first `length` numbers. A missing one counts as 0. */
export function compareVersions(a: Version, b: Version, length = Math.max(a.length, b.length)): number {
  for (let at = 0; at < length; at++) if ((a[at] ?? 0) !== (b[at] ?? 0)) return (a[at] ?? 0) - (b[at] ?? 0);
  return 0;
}

export const compareTags = (a: ParsedTag, b: ParsedTag): number =>
  compareVersions(a.version, b.version) || a.stage - b.stage || compareVersions(a.builds, b.builds);
