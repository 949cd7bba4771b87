// Whether a line matches a regular expression, in time that grows with the line alone: no expression of a user can hold up a process.
//
// P1. The expression becomes steps (Thompson); all ways through them are followed at once, one unit of the line after the other.
// P2. The set of steps at which a line may stand is a state. States are made when they are needed and remembered, so that most units
//     cost one look into a table.
// P3. Steps and remembered states are bounded.

import { unreachable } from './assert.ts';
import { OrionError } from './errors.ts';
import { type Assertion, parsePattern, type PatternNode, type Range, wordUnits } from './pattern-syntax.ts';

type Step =
  | { readonly kind: 'unit'; readonly ranges: readonly Range[]; readonly next: number }
  | { readonly kind: 'assert'; readonly what: Assertion; readonly next: number }
  | { readonly kind: 'split'; readonly next: number[] }
  | { readonly kind: 'found' };

/** What stands before or after a place: an end of the line, a letter, digit or `_`, or anything else. */
type Neighbour = 'edge' | 'word' | 'other';

interface State {
  readonly steps: readonly number[];
  readonly before: Neighbour;
  /** By class of the next unit; `unknown` until it is needed. */
  readonly next: Int32Array;
}

const unknown = -1;
const found = -2;
const lost = -3;

const stepsMax = 1_000;
/** Numbers in all remembered states together. */
const numbersMax = 500_000;

export class LinePattern {
  readonly #steps: Step[] = [];
  readonly #start: number;
  /** Of each unit; those of one class are alike for every step. */
  readonly #classOf = new Uint16Array(0x1_00_00);
  /** One unit of each class. */
  readonly #samples: readonly number[];
  #states: State[] = [];
  #indexes = new Map<string, number>();
  /** In these states. */
  #numbers = 0;

  /** Throws MALFORMED for what it does not know. */
  constructor(source: string, { ignoreCase }: { readonly ignoreCase: boolean }) {
    const end = this.#add({ kind: 'found' });
    this.#start = this.#compile(parsePattern(source, ignoreCase), end);
    const starts = new Set([0]);
    const sets = this.#steps.flatMap((step) => (step.kind === 'unit' ? step.ranges : []));
    for (const [from, to] of [...sets, ...wordUnits]) starts.add(from).add(to + 1);
    this.#samples = [...starts].filter((unit) => unit < this.#classOf.length).toSorted((a, b) => a - b);
    for (const [index, from] of this.#samples.entries()) {
      this.#classOf.fill(index, from, this.#samples[index + 1]);
    }
  }

  matches(line: string): boolean {
    let at = this.#stateOf([this.#start], 'edge');
    for (let i = 0; i <= line.length; i += 1) {
      const unitClass = i === line.length ? this.#samples.length : (this.#classOf[line.charCodeAt(i)] ?? 0);
      let next = this.#states[at]?.next[unitClass] ?? lost;
      if (next === unknown) next = this.#move(at, unitClass);
      if (next < 0) return next === found;
      at = next;
    }
    return false;
  }

  #add(step: Step): number {
    if (this.#steps.length >= stepsMax) {
      throw new OrionError('MALFORMED', 'The expression is too large: repeat less in it.');
    }
    return this.#steps.push(step) - 1;
  }

  /** Answers the first step of `node`, which goes on with `next`. */
  #compile(node: PatternNode, next: number): number {
    switch (node.kind) {
      case 'unit':
      case 'assert':
        return this.#add({ ...node, next });
      case 'sequence':
        return node.items.reduceRight((behind, item) => this.#compile(item, behind), next);
      case 'choice':
        return this.#add({ kind: 'split', next: node.options.map((option) => this.#compile(option, next)) });
      case 'repeat':
        return this.#repeat(node, next);
      default:
        return unreachable(node);
    }
  }

  #repeat({ item, min, max }: Extract<PatternNode, { kind: 'repeat' }>, next: number): number {
    let first = next;
    if (max === Number.POSITIVE_INFINITY) {
      const ways = [next];
      first = this.#add({ kind: 'split', next: ways });
      ways.push(this.#compile(item, first));
    } else {
      for (let i = min; i < max; i += 1) {
        first = this.#add({ kind: 'split', next: [this.#compile(item, first), next] });
      }
    }
    for (let i = 0; i < min; i += 1) {
      const before = this.#steps.length;
      first = this.#compile(item, first);
      if (this.#steps.length === before) break; // It is empty, however often it is repeated.
    }
    return first;
  }

  /** P2. The class behind the last one is the end of the line. */
  #move(from: number, unitClass: number): number {
    const state = this.#states[from];
    if (state === undefined) return lost;
    const unit = this.#samples[unitClass];
    const after = unit === undefined ? 'edge' : isIn(unit, wordUnits) ? 'word' : 'other';
    const next = this.#after(state, unit, after);
    if (next !== undefined && unit !== undefined && this.#numbers > numbersMax) {
      this.#states = []; // P3
      this.#indexes = new Map();
      this.#numbers = 0;
      return this.#stateOf(next, after);
    }
    const to = next === undefined ? found : unit === undefined ? lost : this.#stateOf(next, after);
    state.next[unitClass] = to;
    return to;
  }

  /** The steps behind `unit`; undefined when the expression was found before it. */
  #after(
    { steps, before }: State,
    unit: number | undefined,
    after: Neighbour,
  ): readonly number[] | undefined {
    const next = new Set([this.#start]); // It may begin anywhere.
    const seen = new Set(steps);
    for (const index of seen) {
      const step = this.#steps[index];
      if (step === undefined) continue;
      if (step.kind === 'found') return undefined;
      if (step.kind === 'split') for (const way of step.next) seen.add(way);
      else if (step.kind === 'assert') {
        if (holds(step.what, before, after)) seen.add(step.next);
      } else if (unit !== undefined && isIn(unit, step.ranges)) next.add(step.next);
    }
    return [...next].toSorted((a, b) => a - b);
  }

  #stateOf(steps: readonly number[], before: Neighbour): number {
    const key = `${before} ${steps.join()}`;
    const known = this.#indexes.get(key);
    if (known !== undefined) return known;
    const next = new Int32Array(this.#samples.length + 1).fill(unknown);
    const index = this.#states.push({ steps, before, next }) - 1;
    this.#indexes.set(key, index);
    this.#numbers += steps.length + next.length;
    return index;
  }
}

const isIn = (unit: number, ranges: readonly Range[]): boolean =>
  ranges.some(([from, to]) => unit >= from && unit <= to);

function holds(what: Assertion, before: Neighbour, after: Neighbour): boolean {
  if (what === 'start') return before === 'edge';
  if (what === 'end') return after === 'edge';
  return ((before === 'word') !== (after === 'word')) === (what === 'boundary');
}
