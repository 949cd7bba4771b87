// Packs the VS Code extension as dist/bundle/orion.vsix, as a step of `npm run build`. The step is skipped while that file exists:
// bundle-programs.ts empties the directory whenever the build's stamp changes, and the stamp covers the extension.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import type { Rolldown } from 'vite';
import { composeSchema } from '../importing/compose/editor-schema.ts';
import { version } from '../model/version.ts';
import { builtPath, extensionFile } from '../platform/helper-programs.ts';

const read = (path: string): string => readFileSync(builtPath(`../${path}`), 'utf8');

const contentTypes = `<?xml version="1.0" encoding="utf-8"?>
<Types xmlns="http://schemas.openxmlformats.org/package/2006/content-types">
  <Default Extension=".cjs" ContentType="text/javascript"/>
  <Default Extension=".json" ContentType="application/json"/>
  <Default Extension=".svg" ContentType="image/svg+xml"/>
  <Default Extension=".txt" ContentType="text/plain"/>
  <Default Extension=".vsixmanifest" ContentType="text/xml"/>
</Types>
`;

const packageManifest = `<?xml version="1.0" encoding="utf-8"?>
<PackageManifest Version="2.0.0" xmlns="http://schemas.microsoft.com/developer/vsx-schema/2011">
  <Metadata>
    <Identity Language="en-US" Id="orion" Version="${version}" Publisher="orion"/>
    <DisplayName>orion</DisplayName>
  </Metadata>
  <Installation><InstallationTarget Id="Microsoft.VisualStudio.Code"/></Installation>
  <Assets><Asset Type="Microsoft.VisualStudio.Code.Manifest" Path="extension/package.json" Addressable="true"/></Assets>
</PackageManifest>
`;

/** The YAML extension ignores its catalogue for a file that has a schema of an extension. So ours includes the catalogue's. */
const composeSpec =
  'https://raw.githubusercontent.com/compose-spec/compose-spec/master/schema/compose-spec.json';

/** The code and the licences of its packages, by their paths in the archive. */
async function bundle(): Promise<Record<string, string | Uint8Array>> {
  const { build } = await import('vite');
  const { output } = (await build({
    root: builtPath('..'),
    configFile: false,
    logLevel: 'warn',
    publicDir: false,
    resolve: { preserveSymlinks: true },
    ssr: { noExternal: true },
    build: {
      ssr: builtPath('vscode/extension.js'),
      write: false,
      minify: false,
      target: 'es2023',
      license: { fileName: 'licenses.txt' },
      rolldownOptions: {
        external: ['vscode', 'bufferutil', 'utf-8-validate'], // ws works without these two
        output: { format: 'cjs', entryFileNames: 'extension.cjs', codeSplitting: false, comments: false },
      },
    },
  })) as Rolldown.RolldownOutput;
  return Object.fromEntries(
    output.map((file) => [`extension/${file.fileName}`, file.type === 'chunk' ? file.code : file.source]),
  );
}

if (!existsSync(extensionFile)) {
  const { zipSync } = await import('fflate');
  const files = {
    '[Content_Types].xml': contentTypes,
    'extension.vsixmanifest': packageManifest,
    'extension/package.json': JSON.stringify({ ...JSON.parse(read('vscode/package.json')), version }),
    'extension/compose.schema.json': JSON.stringify({ ...composeSchema(), allOf: [{ $ref: composeSpec }] }),
    'extension/icon.svg': read('vscode/icon.svg'),
    'extension/LICENSE.txt': read('LICENSE'),
    ...(await bundle()),
  };
  const entries = Object.entries(files).map(([path, content]) => [path, Buffer.from(content)] as const);
  // ZIP stores local time, so this gives the same bytes in every time zone.
  writeFileSync(extensionFile, zipSync(Object.fromEntries(entries), { mtime: new Date(2000, 0) }));
}
