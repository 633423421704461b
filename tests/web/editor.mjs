// Helpers with which tests drive the editor.
import { broker, SANDBOX, showEditor } from './page.mjs';

export const pane = (page) => page.getByRole('region', { name: 'Code', exact: true });
export const editor = (page) => pane(page).getByRole('textbox');
export const output = (page) => pane(page).getByRole('log');
export const press = (page, name) => pane(page).getByRole('button', { name, exact: true }).click();
export const add = (page, sample) => pane(page).getByLabel('New program').selectOption({ label: sample });
export const waitForOutput = (page, text) => output(page).getByText(text).first().waitFor();
export const entries = (page) => output(page).locator('p').allInnerTexts();

export async function openCode(page, route = SANDBOX) {
  await page.goto(route);
  await broker(page, 1).waitFor();
  await showEditor(page);
  await editor(page).waitFor();
}

export async function write(page, source) {
  await editor(page).press('Control+A');
  await page.keyboard.insertText(source);
}

export async function run(page, source) {
  await write(page, source);
  await press(page, 'Run');
}
