// Links between pages, from code to pages, and to their sections: each leads somewhere.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { agentDownSchema, agentUpSchema } from '../src/protocol/agent/agent.ts';

const root = resolve(import.meta.dirname, '..');
const pages = [
  'README.md',
  'CHANGELOG.md',
  ...readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md'))
    .map((name) => `docs/${name}`),
];
const sources = ['src', 'raft', 'agent', 'tui', 'vscode', 'web', 'test', 'bench', 'examples'].flatMap(
  (directory) =>
    readdirSync(join(root, directory), { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => relative(root, join(entry.parentPath, entry.name))),
);

const textOf = (file: string): string => readFileSync(join(root, file), 'utf8');
const withoutCode = (text: string): string => text.replaceAll(/^```[\s\S]*?^```/gm, '');
const headingsOf = (page: string): string[] =>
  [...withoutCode(textOf(page)).matchAll(/^#+ (.+)$/gm)].map(([, heading = '']) => heading);

/** The anchors of a page, as GitHub makes them of its headings. */
function anchorsOf(page: string): ReadonlySet<string> {
  const anchors = new Set<string>();
  for (const heading of headingsOf(page)) {
    const words = heading.toLowerCase().replaceAll(/[^\p{L}\p{N}\s_-]/gu, '');
    const anchor = words.trim().replaceAll(/\s/g, '-');
    let unique = anchor;
    for (let count = 1; anchors.has(unique); count += 1) unique = `${anchor}-${count}`;
    anchors.add(unique);
  }
  return anchors;
}

test('every link in the documentation leads to a file, and to a section that it has', () => {
  const broken = pages.flatMap((page) => {
    const links = withoutCode(textOf(page)).match(/(?<=\]\(| src(?:set)?=")[^)"\s]+/g) ?? [];
    const dead = links.filter((link) => {
      if (/^[a-z]+:/.test(link)) return false;
      const [path = '', anchor] = link.split('#');
      const target = path === '' ? page : relative(root, resolve(root, dirname(page), path));
      if (!existsSync(join(root, target))) return true;
      return anchor !== undefined && !anchorsOf(target).has(anchor);
    });
    return dead.map((link) => `${page}: ${link}`);
  });
  expect(broken).toEqual([]);
});

test('every page, and every section in quotes behind it, that a source file names is there', () => {
  const broken = sources.flatMap((file) =>
    [...textOf(file).matchAll(/\bdocs\/([\w/-]+\.md)(?:, "([^"\n]+)")?/g)].flatMap(
      ([named, name, section]) => {
        const page = `docs/${name}`;
        const isThere = pages.includes(page) && (section === undefined || headingsOf(page).includes(section));
        return isThere ? [] : [`${file}: ${named}`];
      },
    ),
  );
  expect(broken).toEqual([]);
});

test('every source file and folder that a page names is there', () => {
  const missing = pages.flatMap((page) => {
    const paths = textOf(page).matchAll(/`((?:src|raft|agent|tui|web|test|bench|examples)\/[\w./-]*)`/g);
    return [...paths].flatMap(([, path = '']) => (existsSync(join(root, path)) ? [] : [`${page}: ${path}`]));
  });
  expect(missing).toEqual([]);
});

/** Whether `text` declares the function `name`, or a class `owner` with a method of that name. */
function declares(text: string, owner: string | undefined, name: string): boolean {
  if (owner === undefined) return new RegExp(`function ${name}[(<]`).test(text);
  return text.includes(`class ${owner} `) && new RegExp(`^  (?:async )?${name}\\(`, 'm').test(text);
}

test('every function in the code traces is in the file that they name', () => {
  const step = /^\| `([\w/.-]+\.ts)` \| `(?:(\w+)\.)?(#?\w+)` \|/gm;
  const steps = [...textOf('docs/internals/architecture/traces.md').matchAll(step)];
  expect(steps.length).toBeGreaterThan(30);
  const missing = steps.filter(
    ([, file = '', owner, name = '']) =>
      !existsSync(join(root, file)) || !declares(textOf(file), owner, name),
  );
  expect(missing.map(([row]) => row)).toEqual([]);
});

test('the architecture page lists every message of the agent protocol', () => {
  const rows = /^\| topic \| agent to leader.*\n.*\n((?:\|.*\n)+)/m.exec(
    textOf('docs/internals/architecture/agent-protocol.md'),
  );
  const cells = (rows?.[1] ?? '').split('\n').map((row) => row.split('|'));
  for (const [column, schema] of [agentUpSchema, agentDownSchema].entries()) {
    const listed = cells.flatMap((row) => row[column + 2]?.match(/[\w.]+/g) ?? []);
    expect(listed.toSorted()).toEqual(schema.options.map(({ shape }) => shape.type.value).toSorted());
  }
});
