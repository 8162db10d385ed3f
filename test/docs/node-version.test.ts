import { readFileSync } from 'node:fs';
import test from 'ava';

const read = (path: string): string => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');

test('the manual and CI name the Node.js version of package.json', (t) => {
  const { engines } = JSON.parse(read('package.json')) as { readonly engines: { readonly node: string } };
  for (const path of [
    'README.md',
    'CONTRIBUTING.md',
    'docs/sdk/installation.md',
    'docs/operations/deployment.md',
    '.github/workflows/ci.yml',
  ])
    t.is(`>=${/(?:Node\.js |node:)(\d+(?:\.\d+)?)/.exec(read(path))?.[1]}`, engines.node, path);
});

test("the image is built from this release's tarball, whatever else is in the folder", (t) => {
  const { name, version } = JSON.parse(read('package.json')) as { readonly name: string; readonly version: string };
  t.is(/^COPY (\S+)/m.exec(read('examples/deploy/Containerfile'))?.[1], `${name}-${version}.tgz`);
});
