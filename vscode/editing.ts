// Diagnostics, completion and code lenses in manifests.

import { isDeepStrictEqual } from 'node:util';
import {
  CodeLens,
  type CompletionItem,
  CompletionItemKind,
  Diagnostic,
  DiagnosticSeverity,
  Disposable,
  type DocumentSelector,
  EventEmitter,
  languages,
  type Position,
  Range,
  SnippetString,
  type TextDocument,
  workspace,
} from 'vscode';
import { type JsonSchema, jsonSchemas } from '../src/protocol/api/json-schemas.ts';
import { complete, completeToml } from '../src/views/completion.ts';
import { findingsIn, type Format, formatOf, jobsIn } from './manifest-text.ts';
import type { Subject } from './rows.ts';
import type { Selection } from './selection.ts';
import { snippets } from './snippets.ts';
import type { Target } from './targets.ts';

/** By name, because VS Code has no built-in language for TOML. */
const candidates: DocumentSelector = { scheme: 'file', pattern: '**/*.{yaml,yml,json,toml}' };
/** Diagnostics wait for a pause in typing. */
const pauseMs = 300;

/** Of the long form, which completion writes. */
let schema: JsonSchema | undefined;

export const manifestFormat = (document: TextDocument): Format | undefined =>
  languages.match(candidates, document) > 0 ? formatOf(document.uri.path, document.getText()) : undefined;

export const registerEditing = (selection: Selection): Disposable =>
  Disposable.from(
    registerDiagnostics(),
    languages.registerCompletionItemProvider(candidates, { provideCompletionItems: completionsAt }),
    registerLenses(selection),
  );

function registerDiagnostics(): Disposable {
  const collection = languages.createDiagnosticCollection('orion');
  const pending = new Set<TextDocument>();
  const timer = setTimeout(() => {
    for (const document of pending) {
      pending.delete(document);
      collection.set(document.uri, document.isClosed ? undefined : diagnosticsOf(document));
    }
  }, pauseMs);
  const check = (document: TextDocument): void => {
    if (languages.match(candidates, document) === 0) return;
    pending.add(document);
    timer.refresh();
  };
  workspace.textDocuments.forEach(check);
  return Disposable.from(
    collection,
    new Disposable(() => clearTimeout(timer)),
    workspace.onDidOpenTextDocument(check),
    workspace.onDidCloseTextDocument(check),
    workspace.onDidChangeTextDocument(({ document }) => check(document)),
  );
}

function diagnosticsOf(document: TextDocument): Diagnostic[] | undefined {
  const format = manifestFormat(document);
  if (format === undefined) return undefined;
  return findingsIn(document.getText(), format).map(({ line, message, severity }) => {
    const diagnostic = new Diagnostic(rangeOf(document, line), message, DiagnosticSeverity[severity]);
    diagnostic.source = 'orion';
    return diagnostic;
  });
}

function completionsAt(document: TextDocument, position: Position): CompletionItem[] {
  const format = manifestFormat(document);
  if (format === undefined || document.uri.path.endsWith('.json')) return [];
  schema ??= jsonSchemas().Manifest;
  const completer = format === 'toml' ? completeToml : complete;
  const { prefix = '', suggestions = [] } =
    completer(schema, document.getText(), document.offsetAt(position)) ?? {};
  const fields = suggestions.map(({ label, type, description, insert }): CompletionItem => ({
    label,
    kind: CompletionItemKind.Property,
    detail: type,
    documentation: description,
    insertText: insert,
    range: new Range(position.translate(0, -prefix.length), position),
  }));
  return format === 'yaml' ? [...fields, ...snippetsAt(document, position)] : fields;
}

function snippetsAt(document: TextDocument, position: Position): CompletionItem[] {
  const indent = /^( *)(?:- )?[\w-]*$/.exec(document.lineAt(position).text.slice(0, position.character))?.[1];
  if (indent === undefined) return [];
  return snippets
    .filter(({ place }) => place === (indent === '' ? 'document' : 'jobs'))
    .map(({ label, description, body }) => ({
      label,
      kind: CompletionItemKind.Snippet,
      detail: description,
      filterText: `- ${label}`,
      insertText: new SnippetString(body),
      range: new Range(position.with({ character: indent.length }), position),
    }));
}

function registerLenses(selection: Selection): Disposable {
  const changed = new EventEmitter<void>();
  let target = selection.current;
  return Disposable.from(
    workspace.onDidGrantWorkspaceTrust(() => changed.fire()),
    selection.onChange(() => {
      if (isDeepStrictEqual(target, selection.current)) return; // a refresh can swallow a click
      target = selection.current;
      changed.fire();
    }),
    languages.registerCodeLensProvider(candidates, {
      onDidChangeCodeLenses: changed.event,
      provideCodeLenses: (document) => lensesOf(document, target),
    }),
  );
}

function lensesOf(document: TextDocument, target: Target | undefined): CodeLens[] {
  const format = manifestFormat(document);
  if (format === undefined) return [];
  const lens = (line: number, title: string, command: string, ...args: unknown[]): CodeLens =>
    new CodeLens(rangeOf(document, line), { title, command, arguments: args });
  if (!workspace.isTrusted)
    return [lens(1, 'Trust this workspace to plan and apply', 'workbench.trust.manage')];
  if (target === undefined) return [lens(1, 'Select a cluster', 'orion.select')];
  return [
    lens(1, `Plan on ${target.name}`, 'orion.plan', document.uri, target),
    lens(1, `Apply to ${target.name}`, 'orion.apply', document.uri, target),
    lens(1, 'Change cluster', 'orion.select'),
    ...jobsIn(document.getText(), format).map(({ name, line }) =>
      lens(line, `Run ${name} on ${target.name}`, 'orion.run', {
        target,
        kind: 'Job',
        name,
      } satisfies Subject),
    ),
  ];
}

/** The text of `line`, which counts from 1, without its indentation. */
function rangeOf(document: TextDocument, line: number): Range {
  const { range, firstNonWhitespaceCharacterIndex } = document.lineAt(Math.min(line, document.lineCount) - 1);
  return range.with(range.start.translate(0, firstNonWhitespaceCharacterIndex));
}
