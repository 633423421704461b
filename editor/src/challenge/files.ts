// A challenge's additions to the editor: the choice of its language, and the read-only file of its outside system.

import { element } from '../dom.js';
import { Editor } from '../editor.js';
import { prefersPython } from '../library.js';
import type { SourceFile } from './types.js';

interface Events {
  showProgram(inPython: boolean): void;
  showSystem(editor: Editor): void;
}

export class ChallengeFiles {
  readonly systems: readonly SourceFile[];
  readonly systemButton = element('button', { className: 'option system' });
  readonly languageSwitch = element('div', { className: 'tabs', role: 'group', ariaLabel: 'Language' });
  readonly #on: Events;
  readonly #editors: Editor[];
  #preference = prefersPython();

  constructor(systems: readonly SourceFile[], on: Events) {
    this.systems = systems;
    this.#on = on;
    this.#editors = systems.map(([name, source]) => new Editor(name, source));
    this.languageSwitch.hidden = systems.length < 2;
    this.languageSwitch.append(
      element('button', { className: 'button slim', onclick: () => on.showProgram(false) }, 'JavaScript'),
      element('button', { className: 'button slim', onclick: () => on.showProgram(true) }, 'Python'),
    );
  }

  setLanguage(inPython: boolean): void {
    const index = Number(inPython);
    this.#preference = prefersPython();
    for (const [position, button] of [...this.languageSwitch.children].entries()) {
      button.ariaPressed = String(position === index);
    }
    this.systemButton.textContent = `${this.systems[index]![0]} (read-only)`;
    this.systemButton.onclick = () => this.#on.showSystem(this.#editors[index]!);
  }

  /** Whether the visitor has chosen another language elsewhere on the site. */
  hasNewPreference(): boolean {
    return this.#preference !== prefersPython();
  }
}
