/** `npm run schema`: generates cluster.schema.json, for editors, from the cluster file parser's schema. */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { prepare } from './prepare.mjs';
import { root } from './root.mjs';

prepare();
const { CLUSTER_SCHEMA } = await import(join(root, 'dist', 'src', 'core', 'cluster-file', 'schema.js'));
const file = join(root, 'cluster.schema.json');
writeFileSync(file, JSON.stringify(CLUSTER_SCHEMA));
spawnSync('npx', ['oxfmt', file], { cwd: root, stdio: 'inherit' });
