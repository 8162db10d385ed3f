/**
 * A child process that starts on the data folder in argv[2], and sends itself SIGKILL at its write to LevelDB with the
 * number in argv[3]. argv[4] is `during` or `after` that write.
 */
import { LevelWriter } from '../../../../src/adapters/disk/level-writer.js';
import { start } from './generated-store.js';

const [folder, killAt, moment] = process.argv.slice(2) as [string, string, string];
const commit = Reflect.get(LevelWriter.prototype, 'commit');
let writes = 0;
LevelWriter.prototype.commit = async function (): Promise<void> {
  const writing = commit.call(this);
  if ((writes += 1) !== Number(killAt)) return writing;
  if (moment === 'after') await writing;
  process.kill(process.pid, 'SIGKILL');
};
await start(folder);
process.exit(0);
