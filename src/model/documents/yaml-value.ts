// Converts a YAML document to a value, resolving aliases and merge keys (`<<`), and records the position of each part.
//
// V1. The value is a tree: an anchor that is used twice is copied, and nothing is shared.
// V2. The size of the tree is limited while it is built. An alias costs as much as its target, so a hundred services
//     may share an anchor, but aliases that multiply are rejected quickly. All documents of a text share the limit.
// V3. Nesting, by brackets or by aliases, never exceeds `nestingMax`, so consumers may recurse.

import {
  type Alias,
  type Document,
  isAlias,
  isMap,
  isNode,
  isPair,
  isScalar,
  isSeq,
  type LineCounter,
  type Pair,
  type Scalar,
  visit,
  type YAMLMap,
} from 'yaml';
import { type Issue, OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { modelLimits } from '../limits.ts';

/** Keys and positions from the root down, as zod gives them. */
export type ValuePath = readonly PropertyKey[];

/** Maximum nesting depth. A manifest needs seven levels. */
export const nestingMax = 64;

/** V2: what the documents of one text have used. */
export interface TreeSize {
  parts: number;
  bytes: number;
}

export class YamlValue {
  readonly value: unknown;
  readonly #document: Document;
  readonly #lines: LineCounter;
  readonly #targets: ReadonlyMap<Alias, unknown>;
  /** Cached, so that locating a thousand issues in one map stays fast. */
  readonly #entries = new Map<YAMLMap, ReadonlyMap<string, Pair>>();
  readonly #size: TreeSize;

  /** Throws MALFORMED, with the line, for valid YAML that has no plain value, and TOO_LARGE (V2). */
  constructor(document: Document, lines: LineCounter, size: TreeSize) {
    this.#size = size;
    this.#document = document;
    this.#lines = lines;
    this.#targets = this.#resolved();
    this.value = this.#valueOf(document.contents, 0);
  }

  /** Line (from 1) of the deepest part of `path` that the text has. */
  lineOf(path: ValuePath): number {
    return this.#lines.linePos(this.#find(path).offset).line;
  }

  /** The unquoted scalar at `path` as written, such as `1.10`, `007` or `~`. Undefined for anything else. */
  writtenAt(path: ValuePath): string | undefined {
    const { node, isWhole } = this.#find(path);
    return isWhole && isScalar(node) && node.type === 'PLAIN' ? node.source : undefined;
  }

  tagAt(path: ValuePath): string | undefined {
    const { node, isWhole } = this.#find(path);
    return isWhole && isNode(node) ? node.tag : undefined;
  }

  /** Resolves each alias to the last preceding anchor of its name. */
  #resolved(): ReadonlyMap<Alias, unknown> {
    const anchors = new Map<string, unknown>();
    const targets = new Map<Alias, unknown>();
    const issues: Issue[] = [];
    visit(this.#document, {
      Value: (_, node) => {
        if (node.anchor !== undefined) anchors.set(node.anchor, node);
      },
      Alias: (_, alias) => {
        if (anchors.has(alias.source)) targets.set(alias, anchors.get(alias.source));
        else
          issues.push(
            this.#issue(alias, `no &${alias.source} stands above it; a text that begins with * needs quotes`),
          );
      },
    });
    if (issues.length === 0) return targets;
    throw notYaml(issues.slice(0, limits.issuesMax));
  }

  #target(node: unknown): unknown {
    return isAlias(node) ? this.#targets.get(node) : node;
  }

  #valueOf(given: unknown, depth: number): unknown {
    if (depth > nestingMax) throw tooDeep(); // V3
    const node = this.#target(given);
    this.#count(1, 0);
    if (isScalar(node)) {
      if (typeof node.value === 'string') this.#count(0, node.value.length);
      return node.value;
    }
    if (isSeq(node)) {
      // Pairs occur only in special lists (!!omap).
      return node.items.map((item) => this.#valueOf(isPair(item) ? item.value : item, depth + 1));
    }
    if (!isMap(node)) return null;
    const pairs = [...this.#entriesOf(node, depth)];
    return Object.fromEntries(
      pairs.map(([key, { value }]) => {
        this.#count(0, key.length);
        return [key, this.#valueOf(value, depth + 1)];
      }),
    );
  }

  /** Adds to the size of the tree (V2). Throws TOO_LARGE beyond the limit. */
  #count(parts: number, bytes: number): void {
    const size = this.#size;
    size.parts += parts;
    size.bytes += bytes;
    if (size.parts <= modelLimits.documentPartsMax && size.bytes <= limits.commandBytesMax) return;
    throw new OrionError(
      'TOO_LARGE',
      `With its aliases resolved, the text has more than ${modelLimits.documentPartsMax} parts or ${limits.commandBytesMax} bytes: split it.`,
    );
  }

  /**
   * The pairs of a map by key: its own, then missing ones from its merge keys, where the first source wins.
   */
  #entriesOf(map: YAMLMap, depth: number): ReadonlyMap<string, Pair> {
    const known = this.#entries.get(map);
    if (known !== undefined) return known;
    if (depth > nestingMax) throw tooDeep();
    const entries = new Map<string, Pair>();
    const merged: unknown[] = [];
    for (const pair of map.items) {
      if (isMergeKey(pair.key)) merged.push(pair.value);
      else entries.set(this.#keyOf(pair.key), pair);
    }
    for (const source of merged) {
      const given = this.#target(source);
      for (const one of isSeq(given) ? given.items : [given]) {
        const from = this.#target(one);
        if (!isMap(from)) {
          throw notYaml([
            this.#issue(source ?? map, 'a merge key takes a map, or a list of maps: <<: *name'),
          ]);
        }
        for (const [key, pair] of this.#entriesOf(from, depth + 1)) {
          this.#count(1, 0);
          if (!entries.has(key)) entries.set(key, pair);
        }
      }
    }
    this.#entries.set(map, entries);
    return entries;
  }

  #keyOf(given: unknown): string {
    const key = this.#target(given);
    if (isScalar(key)) return String(key.value);
    if (key === null || key === undefined) return '';
    throw notYaml([this.#issue(given, 'a key is a text; a value that begins with { or [ needs quotes')]);
  }

  #issue(node: unknown, message: string): Issue {
    return { path: '', line: this.#lines.linePos(offsetOf(node) ?? 0).line, message };
  }

  #find(path: ValuePath): { readonly offset: number; readonly node: unknown; readonly isWhole: boolean } {
    const { contents, range } = this.#document;
    let node: unknown = this.#target(contents);
    let offset = offsetOf(contents) ?? range?.[0] ?? 0;
    for (const part of path) {
      let next: unknown;
      if (isMap(node)) {
        const pair = this.#entriesOf(node, 0).get(String(part));
        if (pair === undefined) return { offset, node, isWhole: false };
        offset = offsetOf(pair.key) ?? offset;
        next = pair.value;
      } else {
        next = isSeq(node) ? node.items[Number(part)] : undefined;
        if (next === undefined) return { offset, node, isWhole: false };
        offset = offsetOf(next) ?? offset;
      }
      node = this.#target(next);
    }
    return { offset, node, isWhole: true };
  }
}

const isMergeKey = (key: unknown): boolean => isScalar(key) && key.type === 'PLAIN' && key.source === '<<';

const offsetOf = (node: unknown): number | undefined =>
  (node as Partial<Scalar> | null | undefined)?.range?.[0];

export const tooDeep = (): OrionError => new OrionError('MALFORMED', 'The text is nested too deeply.');

export const notYaml = (issues: readonly Issue[]): OrionError =>
  new OrionError('MALFORMED', 'The text is not valid YAML.', { issues });
