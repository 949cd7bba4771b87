// Loads PM2 ecosystem files. A JavaScript file is evaluated in a separate process: without this process's
// environment, without permission to write files or start programs, as the user nobody if root imports it,
// and with a timeout.

import { extname, resolve } from 'node:path';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { parseDocument } from '../../model/documents/document.ts';
import { firstSyntaxError } from '../../model/documents/json-syntax.ts';
import { foreignProgram } from '../../model/manifest/foreign-files.ts';
import { type RunError, tryRun } from '../../platform/process/run.ts';
import { entriesOf } from '../../platform/tar/directory-entries.ts';
import { checkoutRoot } from '../checkout.ts';
import { textOfFile } from '../input-text.ts';

/** How long the file may run, in milliseconds. */
const evaluationMs = 10_000;
const nobody = 65_534;

/**
 * Reads the file's text from standard input, because its user may not be able to read the file. Writes the
 * result to a third pipe, because the file may print. An undefined value becomes null, so that its key is not lost.
 */
const evaluator = `
const { readFileSync, writeSync } = require('node:fs');
const { Module } = require('node:module');
const { dirname } = require('node:path');
const { pathToFileURL } = require('node:url');
const file = process.argv[1];
const text = readFileSync(0, 'utf8');
const tell = (value) => writeSync(3, JSON.stringify(value, (_, part) => part ?? null) ?? 'null');
process.cwd = () => dirname(file);
// The manifest names .env, and must not get its passwords.
const dotenv = '{ config: () => ({ parsed: {} }), parse: () => ({}) }';
const load = Module._load;
Module._load = (name, ...rest) => (/^dotenv(\\/|$)/.test(name) ? eval('(' + dotenv + ')') : load(name, ...rest));
const address = (source) => 'data:text/javascript;base64,' + Buffer.from(source).toString('base64');
const isModule = file.endsWith('.mjs') || (!/module\\.exports|exports\\./.test(text) && /^\\s*export\\s/m.test(text));
if (isModule) {
  const meta = JSON.stringify({ url: pathToFileURL(file).href, dirname: dirname(file), filename: file });
  const stub = address('const all = ' + dotenv + '; export default all; export const { config, parse } = all;');
  const source = text
    .replaceAll(/import[.]meta/g, () => '(' + meta + ')')
    .replaceAll(/['"]dotenv(\\/config)?['"]/g, JSON.stringify(stub));
  import(address(source)).then((all) => tell(all.default ?? all));
} else {
  const made = new Module(file);
  made.filename = file;
  made.paths = Module._nodeModulePaths(dirname(file));
  made._compile(text, file);
  Promise.resolve(typeof made.exports === 'function' ? made.exports() : made.exports).then(tell);
}
`;

/** Throws `USAGE`, and MALFORMED for a text that is neither JSON nor YAML. */
export async function readEcosystem(
  file: string,
): Promise<{ readonly value: unknown; readonly text: string }> {
  const content = textOfFile(file);
  const isProgram = /^\.[cm]?[jt]s$/.test(extname(file)) || foreignProgram(content) !== undefined;
  // PM2 reads JSON as a JavaScript expression, which may have comments.
  const isExpression = /\.json5?$/.test(file) && firstSyntaxError(content) !== undefined;
  if (!isProgram && !isExpression) return { value: parseDocument(content, 'yaml').value, text: content };
  const output = await evaluate(resolve(file), isProgram ? content : `module.exports = ${content}`);
  try {
    return { value: JSON.parse(output), text: content };
  } catch (error) {
    throw new OrionError('USAGE', `${file} has no readable exports: ${messageOf(error)}`, {
      cause: error,
    });
  }
}

async function evaluate(file: string, content: string): Promise<string> {
  const permission = process.allowedNodeEnvironmentFlags.has('--permission')
    ? '--permission'
    : '--experimental-permission';
  const { stdout, stderr, error } = await tryRun(
    [
      process.execPath,
      permission,
      `--allow-fs-read=${await readablePath()}`,
      '--no-warnings',
      '--max-old-space-size=256',
      '-e',
      evaluator,
      file,
    ],
    {
      cwd: '/',
      env: {
        PATH: process.env['PATH'],
        NODE_ENV: checkoutRoot() === undefined ? process.env['NODE_ENV'] : undefined,
      },
      input: content,
      hasResultPipe: true,
      outputBytesMax: limits.bodyBytesMax,
      timeoutMs: evaluationMs,
      graceMs: 0,
      ...(process.getuid?.() === 0 && { user: { uid: nobody, gid: nobody } }),
    },
  );
  if (error === undefined && stdout !== '') return stdout;
  const line = Number(stderr.split(`${file}:`)[1]?.match(/^\d+/)?.[0]);
  throw new OrionError(
    'USAGE',
    `${file}${line > 0 ? `:${line}` : ''} could not be evaluated: ${explain(error, stderr)}. ${hint(file)}`,
    { cause: error },
  );
}

/** Node's permissions follow links, so this throws `INVALID` for a checkout with a link that leads out of it. */
async function readablePath(): Promise<string> {
  const root = checkoutRoot();
  if (root === undefined) return '*';
  await entriesOf(root, { select: () => (name) => name !== '.git', entriesMax: limits.sourceFilesMax });
  return root;
}

const hint = (file: string): string =>
  `If you trust it, convert it to JSON, and import that: node -p 'JSON.stringify(require("${file}"))' > ecosystem.json`;

function explain(error: RunError | undefined, stderr: string): string {
  if (error?.hasStarted === false) return error.message;
  if (error !== undefined && error.kind !== 'exited')
    return `it did not finish within ${evaluationMs / 1_000} s`;
  // An uncaught error prints its source before its message.
  const lines = stderr.trim().split('\n');
  return lines.find((line) => /^\w*(?:Error|Exception)\b/.test(line)) ?? lines[0] ?? 'it failed';
}
