/**
 * Runs the README's everyday commands on this build. readme-clone.release.test.ts runs all commands in a fresh clone.
 */
import { copyFile, mkdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { CHECKOUT } from '../cli/consumer-project.js';
import { BUILT_CHECKOUT_STEPS } from './readme-steps.js';
import { walkThroughReadme } from './walk-through.js';

/** Makes a folder that works like the built checkout, so that the commands write nothing into the checkout itself. */
async function linkedCheckout(folder: string): Promise<void> {
  await mkdir(folder);
  await copyFile(join(CHECKOUT, 'package.json'), join(folder, 'package.json'));
  for (const name of ['dist', 'scripts', 'src']) await symlink(join(CHECKOUT, name), join(folder, name));
}

walkThroughReadme(BUILT_CHECKOUT_STEPS, linkedCheckout);
