// The steps of `npm run build` that follow the compiler, in order.

await import('./prune.ts');
await import('./executables.ts');
await import('./copy-transpiler.ts');
await import('./bundle-web.ts');
await import('./stamp.ts');
await import('./bundle-programs.ts');
await import('./render-help.ts');
await import('./bundle-vscode.ts');
