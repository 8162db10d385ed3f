/** Runs every command of the README in a fresh clone. */
import { unbuiltClone } from './project.js';
import { FRESH_CLONE_STEPS } from './readme-steps.js';
import { walkThroughReadme } from './walk-through.js';

walkThroughReadme(FRESH_CLONE_STEPS, unbuiltClone);
