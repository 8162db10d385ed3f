/** Starts on the fixture in the given folder after each message, and replies with the outcome. */
import { DamagedStore } from '../../../src/adapters/disk/store-failures.js';
import { messageOf } from '../../../src/core/errors.js';
import { wrongKeys } from '../../adapters/disk/start-fixture.js';

export interface StartOutcome {
  readonly wrong?: readonly string[];
  readonly error?: string;
  readonly isDamage?: boolean;
}

// The store moves slow reads to the thread pool, so with a real clock the calls would differ between starts.
performance.now = () => 0;

const reply = (outcome: StartOutcome): void => void process.send!(outcome);

process.on('message', () => {
  wrongKeys(process.argv[2]!).then(
    (wrong) => reply({ wrong }),
    (error: unknown) => reply({ error: messageOf(error), isDamage: error instanceof DamagedStore }),
  );
});
reply({});
