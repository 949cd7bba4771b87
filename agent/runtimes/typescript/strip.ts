// Strips types for versions of Node that cannot. Types are replaced by spaces, which preserves lines and columns. As in Node
// itself, syntax that needs a transformation (`enum`, `namespace`) is an error.

import { transformSync } from '@swc/wasm-typescript';
import * as fs from 'node:fs';
import { dirname, extname, join } from 'node:path';
import { compileFunction } from 'node:vm';

/** Throws a SyntaxError that names the place. */
export function strip(source: string, file: string): string {
  try {
    return transformSync(source, { mode: 'strip-only', filename: file }).code;
  } catch (error) {
    const {
      message = String(error),
      startLine,
      snippet = '',
    } = error as {
      readonly message?: string;
      readonly startLine?: number;
      readonly snippet?: string;
    };
    throw new SyntaxError(`${file}:${startLine ?? '?'}: ${message}\n${snippet}`, { cause: error });
  }
}

/** As Node decides it: by the extension, by the nearest package.json, then by the syntax of `code`. */
export function formatOf(file: string, code: string): 'module' | 'commonjs' {
  const extension = extname(file);
  if (extension !== '.ts') return extension === '.mts' ? 'module' : 'commonjs';
  return packageType(dirname(file)) ?? (hasModuleSyntax(code) ? 'module' : 'commonjs');
}

function packageType(directory: string): 'module' | 'commonjs' | undefined {
  try {
    const { type } = JSON.parse(fs.readFileSync(join(directory, 'package.json'), 'utf8')) as {
      readonly type?: unknown;
    };
    return type === 'module' || type === 'commonjs' ? type : undefined;
  } catch {
    const parent = dirname(directory);
    return parent === directory ? undefined : packageType(parent);
  }
}

function hasModuleSyntax(code: string): boolean {
  try {
    compileFunction(code, ['exports', 'require', 'module', '__filename', '__dirname']);
    return false;
  } catch (error) {
    return error instanceof SyntaxError && /import|export|await/.test(error.message);
  }
}
