// Build step: copies jco's transpiler of WebAssembly components into the build. As a dependency, its package would add
// 100 MB of optimizers that orion does not use.

import { cpSync, readdirSync } from 'node:fs';
import { builtPath } from '../platform/helper-programs.ts';

const root = new URL('..', import.meta.resolve('@bytecodealliance/jco-transpile'));
const wanted = /^js-component-bindgen-component\.(js|core\d*\.wasm)$/;

for (const name of readdirSync(new URL('vendor', root)).filter((one) => wanted.test(one)))
  cpSync(new URL(`vendor/${name}`, root), builtPath(`jco/${name}`));
cpSync(new URL('LICENSE', root), builtPath('jco/LICENSE'));
