// Questions to the visitor, in a dialog that looks like those of the page.
import { element } from './dom.js';

/** Resolves to whether the visitor has agreed. */
export function askToConfirm(title: string, text: string, action: string): Promise<boolean> {
  return showDialog(title, element('p', {}, text), element('button', { className: 'button danger' }, action));
}

/** Like `askToConfirm`, for an action that destroys nothing. */
export function offer(title: string, text: string, action: string): Promise<boolean> {
  return showDialog(title, element('p', {}, text), element('button', { className: 'button primary' }, action));
}

/** Resolves to the entered text, or to `undefined` if the visitor cancels. */
export async function askForText(title: string, label: string, value: string, action: string) {
  const input = element('input', { type: 'text', value, required: true, autocomplete: 'off', spellcheck: false });
  input.select();
  const field = element('label', { className: 'field' }, element('span', {}, label), input);
  const isSubmitted = await showDialog(title, field, element('button', { className: 'button primary' }, action));
  return isSubmitted ? input.value : undefined;
}

function showDialog(title: string, content: HTMLElement, submit: HTMLButtonElement): Promise<boolean> {
  const cancel = element('button', { type: 'button', className: 'button' }, 'Cancel');
  const header = element('header', {}, element('h2', {}, title));
  const form = element('form', {}, header, content, element('footer', {}, cancel, submit));
  const dialog = element('dialog', { ariaLabel: title }, form);
  document.body.append(dialog);
  dialog.showModal();
  // After a navigation, the dialog would refer to a file of the previous page.
  addEventListener('popstate', () => dialog.close(), { once: true });
  return new Promise((resolve) => {
    const finish = (isSubmitted: boolean) => {
      dialog.close();
      dialog.remove();
      resolve(isSubmitted);
    };
    cancel.onclick = () => finish(false);
    dialog.onclose = () => finish(false);
    form.onsubmit = (event) => {
      event.preventDefault();
      finish(true);
    };
  });
}
