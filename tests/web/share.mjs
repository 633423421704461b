// End-to-end tests of shared links to a cluster.
import assert from 'node:assert/strict';
import {
  addTopic, broker, dialog, fill, highWatermarks, open, topic, waitForDialogError, waitForNewRecords, waitUntilCaughtUp,
} from './page.mjs';

export const share = {
  'a link starts a cluster with the same topics, clients and faults': async ({ browser, url, watch }) => {
    const page = watch(await open(browser, url));
    await waitForNewRecords(page);
    await addTopic(page, 'payments', 2);
    await broker(page, 3).getByRole('button', { name: 'Kill' }).click();
    await broker(page, 3).getByRole('button', { name: 'Start' }).waitFor();
    await page.getByRole('button', { name: 'Share' }).click();
    const link = await dialog(page).getByLabel('Link').inputValue();
    await page.keyboard.press('Escape');

    // It opens beside the visitor's own cluster.
    const other = watch(await open(browser, link));
    await other.getByRole('status').filter({ hasText: 'This cluster was opened from a shared link.' }).waitFor();
    await topic(other, 'payments').waitFor();
    await broker(other, 3).getByRole('button', { name: 'Start' }).waitFor();
    await waitUntilCaughtUp(other);
    await waitForNewRecords(page);

    // A truncated link shows an error.
    const [, route] = link.split('#');
    const truncated = watch(await open(browser, link.replace(route, route.slice(0, 40))));
    await truncated.getByText(/The link is invalid/).waitFor();
    assert.ok(link.length < 2_000, `the link has ${link.length} characters`);

    // The cluster of the link and its records can replace the visitor's cluster.
    const openInSandbox = other.getByRole('button', { name: 'Open in the sandbox' });
    await openInSandbox.click();
    await fill(other, {}, 'Replace');
    await waitForDialogError(other, 'Your sandbox is open in another tab');
    await page.close();
    const before = await highWatermarks(other);
    await fill(other, {}, 'Replace');
    await openInSandbox.waitFor({ state: 'detached' });
    await waitForNewRecords(other, before);
    await topic(other, 'payments').waitFor();
    assert.equal(new URL(other.url()).hash, '#/');
  },
};
