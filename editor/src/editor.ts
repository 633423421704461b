import { defaultKeymap, history, historyKeymap } from '@codemirror/commands';
import { javaLanguage } from '@codemirror/lang-java';
import { typescriptLanguage } from '@codemirror/lang-javascript';
import { pythonLanguage } from '@codemirror/lang-python';
import { HighlightStyle, bracketMatching, indentOnInput, indentUnit, syntaxHighlighting } from '@codemirror/language';
import { EditorState, StateEffect, StateField, type Extension } from '@codemirror/state';
import { Decoration, EditorView, keymap, lineNumbers } from '@codemirror/view';
import { tags } from '@lezer/highlight';

import { element } from './dom.js';
import { isPython } from './python/types.js';

export interface EditorEvents {
  change(): void;
  run(): void;
  /** The user pastes a whole file. Returns true if the editor must not insert it. */
  pasteFile(source: string): boolean;
  caret?(line: number): void;
}

export class Editor {
  readonly element = element('div', { className: 'editor' });
  readonly #view: EditorView;

  /** Without `on`, the source cannot be changed. */
  constructor(name: string, source: string, on?: EditorEvents) {
    // In a shadow root, CodeMirror needs no <style> element, which the page's Content Security Policy forbids.
    const root = this.element.attachShadow({ mode: 'open' });
    const run = () => {
      on?.run();
      return true;
    };
    const extensions = [
      // Tab is not bound, so that it moves the focus out of the editor.
      keymap.of([{ key: 'Mod-Enter', run }, ...defaultKeymap, ...historyKeymap]),
      languageOf(name),
      history(),
      lineNumbers(),
      indentOnInput(),
      bracketMatching(),
      lineMarker(setSelected, 'is-selected'),
      lineMarker(setError, 'has-error'),
      theme,
      syntaxHighlighting(colors),

      EditorState.readOnly.of(!on),
      EditorView.domEventHandlers({
        paste: (event, { state }) => {
          const { from, to } = state.selection.main;
          // Within other code, a foreign text can be the content of a string.
          const isWholeFile = to === state.doc.length || from === 0;
          return isWholeFile && on?.pasteFile(event.clipboardData?.getData('text/plain') ?? '');
        },
      }),
      EditorView.contentAttributes.of({ 'aria-label': `Code of ${name}`, tabindex: '0' }),
      EditorView.updateListener.of(({ docChanged, selectionSet, state }) => {
        if (docChanged) on?.change();
        else if (selectionSet) on?.caret?.(state.doc.lineAt(state.selection.main.head).number);
      }),
    ];
    this.#view = new EditorView({ doc: source, root, parent: root, extensions });
  }

  get source(): string {
    return this.#view.state.doc.toString();
  }

  /** Undo brings the old text back. */
  replace(source: string): void {
    if (source !== this.source)
      this.#view.dispatch({ changes: { from: 0, to: this.#view.state.doc.length, insert: source } });
  }

  markSelected(line: number | undefined): void {
    const start = line ? this.#startOf(line) : null;
    this.#view.dispatch({ effects: setSelected.of(start) });
    if (start !== null) this.#view.dispatch({ effects: EditorView.scrollIntoView(start) });
  }

  /** Marks a line until the next edit. */
  markError(line: number): void {
    const start = this.#startOf(line);
    this.#view.dispatch({ effects: [setError.of(start), EditorView.scrollIntoView(start)] });
  }

  clearError(): void {
    this.#view.dispatch({ effects: setError.of(null) });
  }

  goTo(line: number): void {
    this.#view.dispatch({ selection: { anchor: this.#startOf(line) }, scrollIntoView: true });
    this.#view.focus();
  }

  destroy(): void {
    this.#view.destroy();
  }

  #startOf(line: number): number {
    const { doc } = this.#view.state;
    return doc.line(Math.min(line, doc.lines)).from;
  }
}

function languageOf(name: string): Extension {
  if (name.endsWith('.java')) return [javaLanguage, EditorView.lineWrapping];
  return isPython(name) ? [pythonLanguage, indentUnit.of('    ')] : typescriptLanguage;
}

const setError = StateEffect.define<number | null>();

const setSelected = StateEffect.define<number | null>();

const lineMarker = (setStart: typeof setError, className: string) =>
  StateField.define({
    create: () => Decoration.none,
    update(marks, { effects, docChanged }) {
      const start = effects.find((effect) => effect.is(setStart))?.value;
      if (typeof start === 'number') return Decoration.set(Decoration.line({ class: className }).range(start));
      return docChanged || start === null ? Decoration.none : marks;
    },
    provide: (field) => EditorView.decorations.from(field),
  });

const theme = EditorView.theme({
  '&': { height: '100%' },
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { font: 'inherit' },
  // The rest of a wrapped line must not look like a new statement.
  '.cm-lineWrapping .cm-line': { paddingLeft: 'calc(8ch + 6px)', textIndent: '-8ch' },
  '.cm-content': { padding: '12px 0', caretColor: 'var(--ink)' },
  '.cm-gutters': { border: 'none', background: 'var(--paper)', color: 'var(--ink-3)' },
  '.cm-lineNumbers .cm-gutterElement': { minWidth: '44px', padding: '0 8px' },
  '&.cm-focused .cm-matchingBracket': { background: 'var(--sea-tint)' },
  '.is-selected': { background: 'var(--sea-tint)', boxShadow: 'inset 2px 0 var(--sea)' },
  '.has-error': { background: 'var(--error-tint)', boxShadow: 'inset 2px 0 var(--error)' },
});

const colors = HighlightStyle.define([
  { tag: tags.keyword, color: 'var(--group)' },
  { tag: [tags.string, tags.regexp], color: 'var(--sea)' },
  { tag: [tags.number, tags.bool, tags.null], color: 'var(--produce)' },
  { tag: tags.typeName, color: 'var(--admin)' },
  { tag: tags.comment, color: 'var(--ink-3)' },
]);
