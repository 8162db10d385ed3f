/** Locates Java and the Cassandra jars, which Maven downloads on first use. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { permanentRefusal, retryableRefusal } from '../../src/core/errors.js';

export interface Installation {
  /** The Java executable. */
  readonly java: string;
  /** The directory that contains the jars. */
  readonly lib: string;
}

const CASSANDRA_VERSION = '5.0.9';
/** Java versions that Cassandra 5 supports. It needs the security manager, which Java 18 and later disable. */
const SUPPORTED_JAVA_VERSIONS = [11, 17];
const JVM_FOLDER = '/usr/lib/jvm';
/** Timeout for one Maven download of Cassandra, which is about 100 jars (66 MB). */
const FETCH_TIMEOUT_MS = 240_000;
/** The Maven download is retried because a single jar may time out. Jars that were already fetched stay cached. */
const FETCH_ATTEMPTS = 3;

const execFileAsync = promisify(execFile);

/**
 * Finds a supported Java, and downloads the jars into the user's cache directory if necessary. Throws UNAVAILABLE,
 * naming the missing prerequisite.
 */
export async function cassandraInstallation(): Promise<Installation> {
  // Each node needs its own loopback address, and other systems provide only 127.0.0.1.
  if (process.platform !== 'linux') throw prerequisiteError('Linux');
  const java = await findJava();
  const cache = join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'fulcrum');
  const lib = join(cache, `cassandra-${CASSANDRA_VERSION}`);
  if (!existsSync(lib)) await fetchJars(cache, lib);
  return { java, lib };
}

/** The default Java is usually too new for Cassandra, so this also tries the others that are installed. */
async function findJava(): Promise<string> {
  const javaIn = (home: string): string => (home === '' ? 'java' : join(home, 'bin', 'java'));
  const installed = (await readdir(JVM_FOLDER).catch(() => [])).map((name) => join(JVM_FOLDER, name));
  for (const java of [process.env['JAVA_HOME'] ?? '', '', ...installed].map(javaIn)) {
    if (SUPPORTED_JAVA_VERSIONS.includes(await majorVersionOf(java).catch(() => NaN))) return java;
  }
  throw prerequisiteError(`Java ${SUPPORTED_JAVA_VERSIONS.join(' or ')} at JAVA_HOME, on the PATH or in ${JVM_FOLDER}`);
}

async function majorVersionOf(java: string): Promise<number> {
  const { stderr } = await execFileAsync(java, ['-version']);
  return Number(/version "(\d+)/.exec(stderr)?.[1]);
}

function prerequisiteError(what: string): Error {
  return permanentRefusal('UNAVAILABLE', `Cassandra ${CASSANDRA_VERSION} cannot be started here: it needs ${what}.`);
}

/** Downloads into a temporary directory and renames it, so that other processes never see a partial download. */
async function fetchJars(cache: string, lib: string): Promise<void> {
  if (!(await execFileAsync('mvn', ['-version']).then(Boolean, () => false)))
    throw prerequisiteError('Maven on the PATH, to fetch it');
  await mkdir(cache, { recursive: true });
  const folder = await mkdtemp(join(cache, 'fetching-'));
  try {
    const pom = join(folder, 'pom.xml');
    await writeFile(pom, POM);
    const jars = join(folder, 'jars');
    const args = ['-q', '-B', '-f', pom, 'dependency:copy-dependencies', `-DoutputDirectory=${jars}`];
    await runMavenWithRetries(args);
    await rename(jars, lib).catch((error: unknown) => {
      if (!existsSync(lib)) throw error;
    });
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

async function runMavenWithRetries(args: readonly string[]): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      await execFileAsync('mvn', args, { timeout: FETCH_TIMEOUT_MS });
      return;
    } catch (error) {
      if (attempt < FETCH_ATTEMPTS) continue;
      const output = (error as { readonly stdout?: string }).stdout?.trim().slice(0, 500);
      const message = `Maven could not download Cassandra ${CASSANDRA_VERSION}. Try again, or check the Maven settings. Output: ${output}`;
      throw retryableRefusal('UNAVAILABLE', message, error);
    }
  }
}

const POM = `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>fulcrum</groupId><artifactId>cassandra</artifactId><version>1</version>
  <dependencies><dependency>
    <groupId>org.apache.cassandra</groupId><artifactId>cassandra-all</artifactId><version>${CASSANDRA_VERSION}</version>
  </dependency></dependencies>
</project>
`;
