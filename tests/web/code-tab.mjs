// Helpers with which tests drive the Code tab.
import { broker, SANDBOX } from './page.mjs';

export const tab = (page) => page.getByRole('tabpanel', { name: 'Code' });
export const editor = (page) => tab(page).getByRole('textbox');
export const output = (page) => tab(page).getByRole('log');
export const press = (page, name) => tab(page).getByRole('button', { name, exact: true }).click();
export const add = (page, sample) => tab(page).getByLabel('New program').selectOption({ label: sample });
export const waitForOutput = (page, text) => output(page).getByText(text).first().waitFor();
export const entries = (page) => output(page).locator('p').allInnerTexts();

export async function openCode(page, route = SANDBOX) {
  await page.goto(route);
  await broker(page, 1).waitFor();
  await page.getByRole('tab', { name: 'Code' }).click();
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
