// Builds, parses and compares version records (version-schema.ts), which say what has run on a volume's data.
// The *program* of a service or job is the part of its spec that such a record has, and that `--with-version`
// restores. Pure.

import { hash128 } from '../../lib/hash.ts';
import { parseJson } from '../../lib/json.ts';
import { utf8Bytes } from '../../lib/utf8.ts';
import type { JobSpec, ServiceSpec } from '../objects.ts';
import {
  type MemberSummary,
  memberSummarySchema,
  type RecordedMember,
  versionLimits,
  type VersionRecord,
  versionRecordSchema,
  type VersionSummaries,
} from './version-schema.ts';

type Field = keyof ServiceSpec;

const fileFields: readonly Field[] = ['source', 'dockerfile', 'mountedFiles', 'namedFiles', 'files'];

const valueFields: readonly Field[] = [
  'path',
  'runtime',
  'runtimeVersion',
  'build',
  'entry',
  'command',
  'args',
  'env',
  'secrets',
  'container',
  'static',
  'wasm',
  'hooks',
  'restart',
];

/** A version may need these as they were, but a change of them alone makes no other version. */
const fittingFields: readonly Field[] = ['ports', 'publish', 'health', 'stop', 'volumes'];

/** The fields of a spec that belong to a version. The others, such as placement and directories of nodes, belong to the cluster. */
const programFields: readonly Field[] = ['image', ...fileFields, ...valueFields, ...fittingFields];

const pick = (object: object, keys: readonly string[]): Record<string, unknown> =>
  Object.fromEntries(
    Object.entries(object).filter(([key, value]) => keys.includes(key) && value !== undefined),
  );

export const programOf = (spec: ServiceSpec | JobSpec): RecordedMember['program'] =>
  pick(spec, programFields);

/** `spec` with the version of `program`, whose other fields are ignored. */
export function withProgram<Spec extends ServiceSpec | JobSpec>(spec: Spec, program: object): Spec {
  const others = Object.keys(spec).filter((key) => !programFields.some((field) => field === key));
  return { ...pick(spec, others), ...pick(program, programFields) } as Spec;
}

/** JSON with sorted keys, so that equal values have equal texts. */
const sortedJson = (value: unknown): string =>
  JSON.stringify(value, (_key, part: unknown) =>
    typeof part === 'object' && part !== null && !Array.isArray(part)
      ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1)))
      : part,
  );

/** The text of the record with these members. Undefined if it has none, or is too large. */
export function recordTextOf(members: readonly RecordedMember[]): string | undefined {
  const text = sortedJson({ format: 1, members });
  return members.length > 0 && parseRecord(text) !== undefined ? text : undefined;
}

/** Undefined if `text` is too large, damaged, or from a later release. */
export const parseRecord = (text: string): VersionRecord | undefined =>
  utf8Bytes(text) > versionLimits.recordBytesMax
    ? undefined
    : versionRecordSchema.safeParse(parseJson(text)).data;

export const versionIdOf = (text: string): string => hash128(text);

export function summarizeMember({
  name,
  program,
  image,
  pushed,
  settings = {},
}: RecordedMember): MemberSummary {
  const { files } = program;
  const inFiles = Array.isArray(files) ? files.map((file) => String(Object(file).setting)) : [];
  const inValues = Object.keys(settings).filter((one) => !inFiles.includes(one));
  const fingerprintOf = (fields: readonly Field[], names: readonly string[]): string =>
    hash128(sortedJson([pick(program, fields), pick(settings, names)])).slice(0, 12);
  const { shape } = memberSummarySchema;
  const named = shape.image.safeParse(program['image']).data;
  const exact = pushed?.[0] ?? image?.digests[0] ?? image?.id;
  const digest = named && shape.digest.safeParse(exact?.replace(/^.*@/, '')).data;
  return {
    name,
    ...(named !== undefined && { image: named }),
    ...(digest !== undefined && { digest }),
    files: fingerprintOf(fileFields, inFiles),
    values: fingerprintOf(valueFields, inValues),
  };
}

/** The summaries of as many of `versions` as one response may have, the first ones first. */
export function boundedSummaries(
  versions: Iterable<readonly [id: string, summary: MemberSummary[]]>,
): VersionSummaries {
  const taken = new Map<string, MemberSummary[]>();
  let bytes = 0;
  for (const [id, summary] of versions) {
    if (taken.has(id)) continue;
    bytes += JSON.stringify(summary).length;
    if (taken.size === versionLimits.listedMax || bytes > versionLimits.listedBytesMax) break;
    taken.set(id, summary);
  }
  return Object.fromEntries(taken);
}

/** A member as the leader describes it to the node of its volumes. */
interface Described {
  readonly member: RecordedMember;
  /** It has started on the data. */
  readonly hasStarted: boolean;
}

/**
 * The members of the record after some of `described` have started. One that has not started keeps its part of `recorded`, and one
 * that no longer exists is dropped. Undefined if the record stays as it is, because none has started.
 */
export function membersAfterStart(
  recorded: readonly RecordedMember[],
  described: readonly Described[],
): readonly RecordedMember[] | undefined {
  if (!described.some(({ hasStarted }) => hasStarted)) return undefined;
  return described.flatMap(({ member, hasStarted }) =>
    hasStarted ? member : (recorded.find(({ name }) => name === member.name) ?? []),
  );
}
